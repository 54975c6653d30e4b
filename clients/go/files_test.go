// Tests sharing, listing and reading files, and the related errors.

package peerster_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/peerster/peerster/clients/go"
	"github.com/peerster/peerster/clients/go/peerstertest"
)

func TestShareListAndReadLargeFile(t *testing.T) {
	t.Parallel()
	ctx, node := testContext(t), createNode(t)
	content := bytes.Repeat([]byte("0123456789abcdef"), 40_000)
	file := must(node.Share(ctx, "long.bin", bytes.NewReader(content)))(t)
	if file.Name != "long.bin" || file.SizeBytes != uint64(len(content)) {
		t.Fatalf("shared %v", file)
	}
	if files := must(node.Files(ctx))(t); len(files) != 1 || files[0].Metahash != file.Metahash {
		t.Fatalf("listed %v", files)
	}
	var read bytes.Buffer
	check(t, node.ReadFile(ctx, file.Metahash, &read))
	if !bytes.Equal(read.Bytes(), content) {
		t.Fatalf("read %d bytes of %d", read.Len(), len(content))
	}
}

func TestShareRejectsInvalidFile(t *testing.T) {
	t.Parallel()
	ctx, node := testContext(t), createNode(t)
	if _, err := node.Share(ctx, "empty", strings.NewReader("")); peerster.ReasonOf(err) != "INVALID_FILE" {
		t.Fatalf("got %v", err)
	}
	// The reader is infinite, so Share must return as soon as the node rejects the name.
	if _, err := node.Share(ctx, "..", infiniteReader{}); peerster.ReasonOf(err) != "INVALID_FILE" {
		t.Fatalf("got %v", err)
	}
}

func TestShareAbortsOnReaderError(t *testing.T) {
	t.Parallel()
	ctx, node := testContext(t), createNode(t)
	broken := errors.New("read failed")
	content := io.MultiReader(strings.NewReader("half"), iotest.ErrReader(broken))
	if _, err := node.Share(ctx, "half.txt", content); !errors.Is(err, broken) {
		t.Fatalf("got %v", err)
	}
	if files := must(node.Files(ctx))(t); len(files) != 0 {
		t.Fatalf("listed %v", files)
	}
}

func TestRelativeFlagPathUsesWorkingDirectory(t *testing.T) {
	t.Parallel()
	node := peerstertest.StartNode(t, "alice", "--shared=peerstertest")
	if file := must(node.SharePath(testContext(t), "node.go"))(t); file.Name != "node.go" {
		t.Fatalf("shared %v", file)
	}
	if _, err := node.SharePath(testContext(t), "nothing"); peerster.ReasonOf(err) != "UNKNOWN_FILE" {
		t.Fatalf("got %v", err)
	}
}

func TestUnknownDestinationAndSourceReturnErrors(t *testing.T) {
	t.Parallel()
	ctx, node := testContext(t), createNode(t)
	if _, err := node.Send(ctx, "hello", peerster.WithDestination("bob"), peerster.WithTimeout(time.Second)); peerster.ReasonOf(err) != "NO_ROUTE" {
		t.Fatalf("got %v", err)
	}
	if _, err := node.Download(ctx, strings.Repeat("ab", 32), "x"); peerster.ReasonOf(err) != "NO_SOURCE" {
		t.Fatalf("got %v", err)
	}
}

// infiniteReader never reaches EOF.
type infiniteReader struct{}

func (infiniteReader) Read(into []byte) (int, error) { return len(into), nil }

func TestNamedDirectoryRequiresToken(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	network := must(peerster.StartNetwork(ctx, peerster.WithDirectory(t.TempDir())))(t)
	defer network.Close()
	for _, address := range []string{
		network.Address(),
		peerstertest.StartNode(t, "alice", "--shared="+t.TempDir()).Address(),
		peerstertest.StartNode(t, "bob", "-downloads", t.TempDir()).Address(),
	} {
		anonymous := must(peerster.Connect(address))(t)
		_, err := anonymous.Files(ctx)
		expectEqual(t, peerster.ReasonOf(err), peerster.ReasonUnauthenticated)
		check(t, anonymous.Close())
	}
}

func TestNodeKeepsFilesInTemporaryDirectory(t *testing.T) {
	ctx, temporary := testContext(t), t.TempDir()
	t.Setenv("TMPDIR", temporary)
	t.Setenv("TMP", temporary) // for Windows
	node := peerstertest.StartNode(t, "alice")
	private := must(filepath.Glob(filepath.Join(temporary, "peerster-[0-9]*")))(t)[0]
	check(t, os.MkdirAll(filepath.Join(private, "_SharedFiles"), 0o700))
	check(t, os.WriteFile(filepath.Join(private, "_SharedFiles", "file"), []byte("content"), 0o600))
	file := must(node.SharePath(ctx, "file"))(t)
	must(must(node.Download(ctx, file.Metahash, "copy"))(t).Wait())(t)
	must(os.Stat(filepath.Join(private, "_Downloads", "copy")))(t)
	check(t, node.Close())
	if _, err := os.Stat(private); err == nil {
		t.Fatalf("%s still exists", private)
	}
}
