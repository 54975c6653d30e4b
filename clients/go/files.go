package peerster

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"

	"google.golang.org/grpc"

	pb "github.com/peerster/peerster/clients/go/peersterv1"
)

// pieceSize is how much of a file goes into one request: gRPC refuses messages above 4 MiB.
const pieceSize = 256 << 10

// Share shares what is read, under a name: others find it by that and get it by its metahash. An error of the reader is returned as it is,
// and then nothing is shared.
func (n *Node) Share(ctx context.Context, name string, content io.Reader) (*pb.NodeFile, error) {
	ctx, cancel := context.WithCancel(n.Context(ctx))
	defer cancel()
	stream, err := n.RPC.ShareFile(ctx)
	if err != nil {
		return nil, wrap(err)
	}
	if err = stream.Send(&pb.ShareFileRequest{Content: &pb.ShareFileRequest_Name{Name: name}}); err == nil {
		_, err = io.CopyBuffer(sharing{stream}, struct{ io.Reader }{content}, make([]byte, pieceSize))
	}
	return shared(stream, err)
}

// sharing writes pieces of a file into a call.
type sharing struct {
	stream grpc.ClientStreamingClient[pb.ShareFileRequest, pb.ShareFileResponse]
}

func (s sharing) Write(piece []byte) (int, error) {
	// What was sent must not change afterward, and the piece is filled again.
	request := &pb.ShareFileRequest{Content: &pb.ShareFileRequest_Data{Data: bytes.Clone(piece)}}
	return len(piece), unlessRefused(s.stream.Send(request))
}

// unlessRefused leaves EOF as it is: the node has refused, and its answer says why.
func unlessRefused(err error) error {
	if errors.Is(err, io.EOF) {
		return io.EOF
	}
	return wrap(err)
}

// SharePath shares a file that lies under the node's own shared directory.
func (n *Node) SharePath(ctx context.Context, path string) (*pb.NodeFile, error) {
	stream, err := n.RPC.ShareFile(n.Context(ctx))
	if err != nil {
		return nil, wrap(err)
	}
	return shared(stream, stream.Send(&pb.ShareFileRequest{Content: &pb.ShareFileRequest_Path{Path: path}}))
}

// shared is the answer, unless sending failed. EOF is the reader's end, or a refusal of which the answer tells.
func shared(stream grpc.ClientStreamingClient[pb.ShareFileRequest, pb.ShareFileResponse], err error) (*pb.NodeFile, error) {
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	answer, err := stream.CloseAndRecv()
	return answer.GetFile(), wrap(err)
}

// Files lists what the node shares, gets and has got.
func (n *Node) Files(ctx context.Context) ([]*pb.NodeFile, error) {
	return readPages(func(token string) ([]*pb.NodeFile, string, error) {
		page, err := n.RPC.ListFiles(n.Context(ctx), &pb.ListFilesRequest{PageToken: token})
		return page.GetFiles(), page.GetNextPageToken(), err
	})
}

// ReadFile writes the bytes of a file that the node has. An error of the writer is returned as it is.
func (n *Node) ReadFile(ctx context.Context, metahash string, to io.Writer) error {
	ctx, cancel := context.WithCancel(n.Context(ctx))
	defer cancel()
	stream, err := n.RPC.ReadFile(ctx, &pb.ReadFileRequest{Metahash: metahash})
	if err != nil {
		return wrap(err)
	}
	for response, err := range received(stream) {
		if err != nil {
			return err
		}
		if _, err := to.Write(response.Data); err != nil {
			return err
		}
	}
	return nil
}

// Download is a file on its way. It is the node's: it goes on when its context ends, and the same call follows it.
type Download struct {
	stream grpc.ServerStreamingClient[pb.DownloadFileResponse]
	cancel context.CancelFunc
	file   *pb.NodeFile
}

// Download gets a file by its metahash into the node's downloads directory, under a name, from these nodes or, without any, from whoever a
// search of this node found.
func (n *Node) Download(ctx context.Context, metahash, name string, sources ...string) (*Download, error) {
	ctx, cancel := context.WithCancel(n.Context(ctx))
	stream, err := n.RPC.DownloadFile(ctx, &pb.DownloadFileRequest{Metahash: metahash, Name: name, Sources: sources})
	if _, err := firstOf(stream, err); err != nil {
		cancel()
		return nil, err
	}
	return &Download{stream: stream, cancel: cancel}, nil
}

// CancelDownload ends a download; chunks that came are kept.
func (n *Node) CancelDownload(ctx context.Context, metahash string) error {
	_, err := n.RPC.CancelDownload(n.Context(ctx), &pb.CancelDownloadRequest{Metahash: metahash})
	return wrap(err)
}

// Progress yields, some four times a second, how far it is, until the file is there. Once. On an emulated network time passes meanwhile.
func (d *Download) Progress() iter.Seq2[*pb.DownloadProgress, error] {
	return func(yield func(*pb.DownloadProgress, error) bool) {
		defer d.cancel()
		for response, err := range received(d.stream) {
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

// Wait returns the file once it is there.
func (d *Download) Wait() (*pb.NodeFile, error) {
	for _, err := range d.Progress() {
		if err != nil {
			return nil, err
		}
	}
	return d.file, nil
}

// Search is a search for files of other nodes. It is the node's: it goes on when its context ends, and FollowSearch finds it again.
type Search struct {
	// ID is what FollowSearch and CancelSearch know it by.
	ID     uint32
	stream grpc.ServerStreamingClient[pb.SearchFilesResponse]
	cancel context.CancelFunc
	ended  *pb.SearchEnded
}

// Search begins a search for files whose names contain one of the keywords. The budget is how many nodes it may reach; 0: it widens by
// itself until there are two full matches.
func (n *Node) Search(ctx context.Context, budget uint64, keywords ...string) (*Search, error) {
	return n.search(ctx, &pb.SearchFilesRequest{Keywords: keywords, Budget: budget})
}

// FollowSearch tells of a search of this node from its first match on.
func (n *Node) FollowSearch(ctx context.Context, id uint32) (*Search, error) {
	return n.search(ctx, &pb.SearchFilesRequest{SearchId: id})
}

// CancelSearch ends a search.
func (n *Node) CancelSearch(ctx context.Context, id uint32) error {
	_, err := n.RPC.CancelSearch(n.Context(ctx), &pb.CancelSearchRequest{SearchId: id})
	return wrap(err)
}

// Matches yields each file as it is found, and again where other chunks of it turn up, until the search is over. Once. On an emulated
// network time passes meanwhile.
func (s *Search) Matches() iter.Seq2[*pb.SearchMatch, error] {
	return func(yield func(*pb.SearchMatch, error) bool) {
		defer s.cancel()
		for response, err := range received(s.stream) {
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

// Ended tells how the search came out once Matches has yielded all of them; nil before that.
func (s *Search) Ended() *pb.SearchEnded { return s.ended }

func (n *Node) search(ctx context.Context, request *pb.SearchFilesRequest) (*Search, error) {
	ctx, cancel := context.WithCancel(n.Context(ctx))
	stream, err := n.RPC.SearchFiles(ctx, request)
	first, err := firstOf(stream, err)
	if err != nil {
		cancel()
		return nil, err
	}
	return &Search{ID: first.GetStarted().GetSearchId(), stream: stream, cancel: cancel}, nil
}

// firstOf returns the first response of a call that has just been made.
func firstOf[T any](stream grpc.ServerStreamingClient[T], err error) (*T, error) {
	if err != nil {
		return nil, wrap(err)
	}
	first, err := stream.Recv()
	return first, wrap(err)
}

// received yields what comes until the stream ends, which is no error.
func received[T any](stream grpc.ServerStreamingClient[T]) iter.Seq2[*T, error] {
	return func(yield func(*T, error) bool) {
		for {
			response, err := stream.Recv()
			if errors.Is(err, io.EOF) || !yield(response, wrap(err)) || err != nil {
				return
			}
		}
	}
}

// listed yields the items of a list. read returns a page of it and the token of the next one, which is empty after the last.
func listed[T any](read func(token string) ([]*T, string, error)) iter.Seq2[*T, error] {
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

// readPages returns a whole list.
func readPages[T any](read func(token string) ([]*T, string, error)) (all []*T, err error) {
	for item, err := range listed(read) {
		if err != nil {
			return nil, err
		}
		all = append(all, item)
	}
	return all, nil
}
