package suites

import (
	"context"
	"os"
	"os/exec"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/emptypb"
)

func TestFloor(t *testing.T) {
	ctx := context.Background()
	conn, err := grpc.NewClient(os.Getenv("FLOOR_ADDRESS"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	check(t, err)
	defer conn.Close()
	check(t, exec.Command("sh", "snapshot.sh", "before").Run())
	for range envInt(t, "FLOOR_TESTS") {
		t.Run("calls", func(t *testing.T) {
			for range envInt(t, "FLOOR_CALLS") {
				check(t, conn.Invoke(ctx, "/peerster.v1.NodeService/SendMessage", &emptypb.Empty{}, &emptypb.Empty{}))
			}
		})
	}
	check(t, exec.Command("sh", "snapshot.sh", "after").Run())
}
