package api

import (
	"net"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// refusingServer fails every call with the code, and reports its idempotency key.
func refusingServer(t *testing.T, code codes.Code, keys chan<- string) *grpc.ClientConn {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, call grpc.ServerStream) error {
		keys <- metadata.ValueFromIncomingContext(call.Context(), "idempotency-key")[0]
		return status.Error(code, "refused")
	}))
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	plaintext := grpc.WithTransportCredentials(insecure.NewCredentials())
	connection, err := grpc.NewClient(listener.Addr().String(), plaintext, grpc.WithNoProxy())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { connection.Close() })
	return connection
}

func TestOnlyUnansweredCallsAreRepeatedWithTheirKey(t *testing.T) {
	keys := make(chan string, 100)
	client := Client{connections: []*grpc.ClientConn{
		refusingServer(t, codes.Unavailable, keys),
		refusingServer(t, codes.NotFound, keys),
	}}
	for range 2 {
		if _, err := client.Call(t.Context(), "DeleteVolume", nil); !HasCode(err, codes.NotFound) {
			t.Fatalf("got %v, want NOT_FOUND from the second server", err)
		}
	}
	if len(keys) != 3 {
		t.Fatalf("got %d attempts, want 3", len(keys))
	}
	if first, retry, next := <-keys, <-keys, <-keys; retry != first || next == first {
		t.Errorf("got the keys %s, %s and %s", first, retry, next)
	}
}
