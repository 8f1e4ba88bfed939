package api

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/dynamicpb"
)

const (
	attemptTimeout = 30 * time.Second
	connectTimeout = 5 * time.Second
	// Longer than a leader election.
	retryPeriod = 2 * time.Minute
	firstPause  = 50 * time.Millisecond
	maxPause    = 2 * time.Second
)

// Client calls any coordinator that answers. It is safe for concurrent use.
type Client struct {
	connections []*grpc.ClientConn
	current     atomic.Uint32
	token       string
}

// NewClient returns a client that connects on first use.
func NewClient(target Target) (*Client, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(target.Authority)) {
		return nil, errors.New("the CA certificate is not PEM text; to read a file, use file()")
	}
	reconnect := grpc.ConnectParams{Backoff: backoff.DefaultConfig}
	reconnect.Backoff.MaxDelay, reconnect.MinConnectTimeout = maxPause, connectTimeout
	client := &Client{token: target.Token}
	for _, server := range target.Servers {
		connection, err := grpc.NewClient("passthrough:///"+server,
			grpc.WithTransportCredentials(credentials.NewClientTLSFromCert(roots, "")),
			grpc.WithConnectParams(reconnect),
			grpc.WithNoProxy())
		if err != nil {
			return nil, err
		}
		client.connections = append(client.connections, connection)
	}
	return client, nil
}

// Call sends a request to a method such as "GetVolume". An unanswered request is repeated on the
// next coordinator with the same idempotency key, so a change is applied at most once.
func (c *Client) Call(ctx context.Context, name string, request Object) (Object, error) {
	method := methods[name]
	input, err := Encode(method.Input(), request)
	if err != nil {
		return nil, err
	}
	output := dynamicpb.NewMessage(method.Output())
	path := fmt.Sprintf("/%s/%s", method.Parent().FullName(), name)
	ctx = metadata.AppendToOutgoingContext(ctx,
		"authorization", "Bearer "+c.token, "idempotency-key", rand.Text())
	untrusted := 0
	for range Attempts(ctx, retryPeriod) {
		if err = c.attempt(ctx, path, input, output); !IsUnanswered(err) {
			break
		}
		// gRPC reports a wrong CA as UNAVAILABLE, but waiting will not help.
		if strings.Contains(err.Error(), "x509:") {
			if untrusted++; untrusted == len(c.connections) {
				break
			}
		}
	}
	if err != nil {
		return nil, err
	}
	return Decode(output), nil
}

func (c *Client) attempt(ctx context.Context, path string, input, output any) error {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	index := c.current.Load()
	err := c.connections[index].Invoke(ctx, path, input, output)
	if err == nil {
		return nil
	}
	failure := errorFrom(err)
	if IsUnanswered(failure) {
		c.current.CompareAndSwap(index, (index+1)%uint32(len(c.connections)))
	}
	return failure
}

// Attempts yields at once, and then with growing pauses until the period or the context ends.
func Attempts(ctx context.Context, period time.Duration) func(func() bool) {
	return func(yield func() bool) {
		end := time.Now().Add(period)
		for pause := firstPause; yield() && time.Now().Before(end); pause *= 2 {
			pause = min(pause, maxPause)
			select {
			case <-ctx.Done():
				return
			case <-time.After(pause):
			}
		}
	}
}
