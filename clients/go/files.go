// This file implements file sharing, downloads and searches, and the helpers for streams and paginated lists.

package peerster

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

// uploadBufferBytes is the maximum amount of file content per request. gRPC rejects messages above 4 MiB.
const uploadBufferBytes = 256 << 10

// Share uploads content to the node and shares it under the given file name. Other nodes search for the file by name
// and download it by the metahash in the result.
//
// Share fails with reason INVALID_FILE if the name is invalid or the content is empty or larger than 1 GiB. An error
// from the reader is returned unchanged, and nothing is shared.
func (n *Node) Share(ctx context.Context, name string, content io.Reader) (*pb.NodeFile, error) {
	if content == nil {
		return nil, invalidRequest("the reader for %q is nil", name)
	}
	return n.upload(ctx, &pb.ShareFileRequest{Content: &pb.ShareFileRequest_Name{Name: name}}, content)
}

// SharePath shares a file by its path relative to the node's shared directory. It fails with reason UNKNOWN_FILE if the
// file does not exist, and with UNREADABLE_FILE if the node cannot read it.
//
// Start a network with [WithDirectory], and put the file in _SharedFiles there, or start a node with "--shared=DIR".
func (n *Node) SharePath(ctx context.Context, path string) (*pb.NodeFile, error) {
	return n.upload(ctx, &pb.ShareFileRequest{Content: &pb.ShareFileRequest_Path{Path: path}}, strings.NewReader(""))
}

// upload sends the first request and then the content. Closing the stream makes the node share the file, so every
// failure cancels the stream instead.
func (n *Node) upload(ctx context.Context, first *pb.ShareFileRequest, content io.Reader) (*pb.NodeFile, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := n.RPC.ShareFile(ctx)
	if err == nil {
		err = stream.Send(first)
	}
	buffer := make([]byte, uploadBufferBytes)
	for isComplete := false; err == nil && !isComplete; {
		size, readErr := content.Read(buffer)
		// An error that only wraps io.EOF, such as that of a broken connection, is not the end of the content.
		if isComplete = readErr == io.EOF; readErr != nil && !isComplete {
			return nil, readErr
		}
		if ctx.Err() != nil { // The reader may have ended early for this reason.
			return nil, contextError(ctx)
		}
		if size > 0 { // Copy the data, because gRPC may still read the message after Send returns.
			err = stream.Send(&pb.ShareFileRequest{Content: &pb.ShareFileRequest_Data{Data: bytes.Clone(buffer[:size])}})
		}
	}
	if err != nil && err != io.EOF { // After io.EOF, the call has ended and its status has the error.
		return nil, wrap(err)
	}
	response, err := stream.CloseAndRecv()
	return response.GetFile(), wrap(err)
}

// Files returns the node's shared and downloaded files, including incomplete downloads.
func (n *Node) Files(ctx context.Context) ([]*pb.NodeFile, error) {
	return collectPages(func(token string) ([]*pb.NodeFile, string, error) {
		page, err := n.RPC.ListFiles(ctx, &pb.ListFilesRequest{PageToken: token})
		return page.GetFiles(), page.GetNextPageToken(), err
	})
}

// ReadFile copies the content of the file with the given metahash (64 hex digits) to writer. It fails with reason
// UNKNOWN_FILE if the node does not have the file. An error from the writer is returned unchanged.
func (n *Node) ReadFile(ctx context.Context, metahash string, writer io.Writer) error {
	if writer == nil {
		return invalidRequest("the writer for the file %s is nil", metahash)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := n.RPC.ReadFile(ctx, &pb.ReadFileRequest{Metahash: metahash})
	if err != nil {
		return wrap(err)
	}
	for response, err := range responses(stream) {
		if err != nil {
			return err
		}
		if _, err := writer.Write(response.Data); err != nil {
			return err
		}
	}
	return nil
}

// errLeftLoop explains the failure of a second loop over a download or a search.
var errLeftLoop = errors.New("leaving an earlier loop closed the stream; the download or the search continues on the node")

// Download tracks a download that runs on a node. The download continues if the context is canceled; call
// [Node.Download] again with the same arguments to resume tracking it. A Download is not safe for concurrent use.
type Download struct {
	stream grpc.ServerStreamingClient[pb.DownloadFileResponse]
	cancel context.CancelCauseFunc
	file   *pb.NodeFile
}

// Download starts downloading the file with the given metahash into the node's downloads directory, under name. The
// sources are node names. Without sources, the node uses the results of its earlier searches, and the call fails with
// reason NO_SOURCE if there are none.
//
// In virtual time without a speed, Download returns when the download has ended. To interrupt the download, schedule a
// fault before the call, for example in the timeline of a network file.
func (n *Node) Download(ctx context.Context, metahash, name string, sources ...string) (*Download, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	stream, err := n.RPC.DownloadFile(ctx, &pb.DownloadFileRequest{Metahash: metahash, Name: name, Sources: sources})
	if _, err := receiveFirst(stream, err); err != nil {
		cancel(nil)
		return nil, err
	}
	return &Download{stream: stream, cancel: cancel}, nil
}

// CancelDownload stops the download of the file with the given metahash. The node keeps the chunks that it has
// received. The call fails with codes.NotFound if there is no such download.
func (n *Node) CancelDownload(ctx context.Context, metahash string) error {
	_, err := n.RPC.CancelDownload(ctx, &pb.CancelDownloadRequest{Metahash: metahash})
	return wrap(err)
}

// DeleteFile deletes the file with the given metahash from the node, cancels its download, and frees the chunks that
// no other file uses. Copies in the node's shared and downloads directories are kept. If the node has the same content
// under several names, name selects one of them, and an empty name selects all. The call fails with codes.NotFound if
// there is no such file.
func (n *Node) DeleteFile(ctx context.Context, metahash, name string) error {
	_, err := n.RPC.DeleteFile(ctx, &pb.DeleteFileRequest{Metahash: metahash, Name: name})
	return wrap(err)
}

// Progress returns a single-use iterator that yields about four updates per second until the download completes or
// fails.
func (d *Download) Progress() iter.Seq2[*pb.DownloadProgress, error] {
	return func(yield func(*pb.DownloadProgress, error) bool) {
		defer d.cancel(errLeftLoop)
		for response, err := range responses(d.stream) {
			if err != nil {
				yield(nil, err)
				return
			}
			if file := response.GetFile(); file != nil {
				d.file = file
			}
			if progress := response.GetProgress(); progress != nil && !yield(progress, nil) {
				return
			}
		}
	}
}

// Wait waits for the download to complete and returns the file. It fails with reason SOURCES_UNRESPONSIVE,
// DOWNLOAD_CANCELED or CORRUPT_FILE if the download fails.
func (d *Download) Wait() (*pb.NodeFile, error) {
	for _, err := range d.Progress() {
		if err != nil {
			return nil, err
		}
	}
	return d.file, nil
}

// Search tracks a file search that runs on a node. The search continues if the context is canceled.
// A Search is not safe for concurrent use.
type Search struct {
	// ID identifies the search in the SearchFiles and CancelSearch RPCs.
	ID     uint32
	stream grpc.ServerStreamingClient[pb.SearchFilesResponse]
	cancel context.CancelCauseFunc
	ended  *pb.SearchEnded
}

// Search starts a search for files on other nodes whose names contain one of the keywords. The budget is the maximum
// number of nodes to query. With a budget of 0, the search widens until it has two full matches or has reached every
// node. In the course mode, it stops at a budget of 32. In virtual time without a speed, Search returns when the search
// has ended.
//
// Search fails with codes.InvalidArgument if there are no keywords, and with reason TOO_MANY_SEARCHES if 64 searches
// are running.
func (n *Node) Search(ctx context.Context, budget uint64, keywords ...string) (*Search, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	stream, err := n.RPC.SearchFiles(ctx, &pb.SearchFilesRequest{Keywords: keywords, Budget: budget})
	first, err := receiveFirst(stream, err)
	if err != nil {
		cancel(nil)
		return nil, err
	}
	return &Search{ID: first.GetStarted().GetSearchId(), stream: stream, cancel: cancel}, nil
}

// Matches returns a single-use iterator that yields matches until the search ends. A match is yielded again when its
// set of chunks changes.
func (s *Search) Matches() iter.Seq2[*pb.SearchMatch, error] {
	return func(yield func(*pb.SearchMatch, error) bool) {
		defer s.cancel(errLeftLoop)
		for response, err := range responses(s.stream) {
			if err != nil {
				yield(nil, err)
				return
			}
			if ended := response.GetEnded(); ended != nil {
				s.ended = ended
			}
			if match := response.GetFound(); match != nil && !yield(match, nil) {
				return
			}
		}
	}
}

// Ended returns why the search ended and its number of full matches, or nil until [Search.Matches] has finished.
func (s *Search) Ended() *pb.SearchEnded { return s.ended }

// receiveFirst returns the first response of a new stream, or err if opening the stream failed.
func receiveFirst[T any](stream grpc.ServerStreamingClient[T], err error) (*T, error) {
	if err != nil {
		return nil, wrap(err)
	}
	first, err := stream.Recv()
	return first, wrap(err)
}

// receiveContent returns the next response that is neither a heartbeat nor of a kind that this client does not know.
func receiveContent[T any](stream grpc.ServerStreamingClient[T]) (*T, error) {
	for {
		response, err := stream.Recv()
		if err != nil || hasContent(any(response).(proto.Message)) {
			return response, err
		}
	}
}

func hasContent(response proto.Message) bool {
	message := response.ProtoReflect()
	groups := message.Descriptor().Oneofs()
	if groups.Len() == 0 {
		return true
	}
	kind := message.WhichOneof(groups.Get(0))
	return kind != nil && kind.Name() != "heartbeat"
}

// responses iterates over a stream until it ends. A normal end yields no error.
func responses[T any](stream grpc.ServerStreamingClient[T]) iter.Seq2[*T, error] {
	return func(yield func(*T, error) bool) {
		for {
			response, err := receiveContent(stream)
			if err == io.EOF || !yield(response, wrap(err)) || err != nil {
				return
			}
		}
	}
}

// paginate iterates over a paginated list. The read function returns one page and the next page token, which is empty
// after the last page.
func paginate[T any](read func(token string) ([]*T, string, error)) iter.Seq2[*T, error] {
	return func(yield func(*T, error) bool) {
		for token := ""; ; {
			page, next, err := read(token)
			if err != nil {
				yield(nil, wrap(err))
				return
			}
			for _, item := range page {
				if !yield(item, nil) {
					return
				}
			}
			if token = next; token == "" {
				return
			}
		}
	}
}

// collectPages returns all items of a paginated list.
func collectPages[T any](read func(token string) ([]*T, string, error)) (all []*T, err error) {
	for item, err := range paginate(read) {
		if err != nil {
			return nil, err
		}
		all = append(all, item)
	}
	return all, nil
}
