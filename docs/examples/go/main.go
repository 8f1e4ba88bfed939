// Creates and resizes a VM over gRPC, with retries that are safe across a leader change.
//
// Usage: go run . NAME, with KEELSON_SERVER, KEELSON_CA and KEELSON_TOKEN set.
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	pb "example.com/portal/gen/keelson/v1"
)

// connect uses the first coordinator that is reachable. A standby forwards calls to the leader.
func connect() (*grpc.ClientConn, error) {
	tls, err := credentials.NewClientTLSFromFile(os.Getenv("KEELSON_CA"), "")
	if err != nil {
		return nil, err
	}
	var addresses []resolver.Address
	for server := range strings.SplitSeq(os.Getenv("KEELSON_SERVER"), ",") {
		addresses = append(addresses, resolver.Address{Addr: server, ServerName: server})
	}
	servers := manual.NewBuilderWithScheme("keelson")
	servers.InitialState(resolver.State{Addresses: addresses})
	return grpc.NewClient("keelson:///cluster", grpc.WithResolvers(servers), grpc.WithNoProxy(),
		grpc.WithTransportCredentials(tls), grpc.WithUnaryInterceptor(retry))
}

// retry repeats a call with one idempotency key, so that it takes effect at most once.
func retry(ctx context.Context, method string, request, response any,
	connection *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption,
) error {
	ctx = metadata.AppendToOutgoingContext(ctx,
		"authorization", "Bearer "+os.Getenv("KEELSON_TOKEN"), "idempotency-key", rand.Text())
	for {
		err := invoke(ctx, method, request, response, connection, options...)
		if status.Code(err) != codes.Unavailable {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(time.Second):
		}
	}
}

func run(name string) error {
	connection, err := connect()
	if err != nil {
		return err
	}
	defer connection.Close()
	vms := pb.NewVirtualMachineServiceClient(connection)
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()

	created, err := vms.CreateVirtualMachine(ctx, &pb.CreateVirtualMachineRequest{
		Name: name,
		Spec: &pb.VirtualMachineSpec{
			RunPolicy: pb.RunPolicy_RUN_POLICY_HALTED,
			Compute:   &pb.ComputeDemand{Vcpus: 1, MemoryBytes: 1 << 30},
		},
	})
	if err != nil {
		return err
	}
	meta := created.VirtualMachine.Meta
	updated, err := vms.UpdateVirtualMachine(ctx, &pb.UpdateVirtualMachineRequest{
		Name:        meta.GetQualifiedName(),
		ExpectedUid: &meta.Uid,
		UpdateMask:  &fieldmaskpb.FieldMask{Paths: []string{"compute.vcpus"}},
		SpecPatch:   &pb.VirtualMachineSpec{Compute: &pb.ComputeDemand{Vcpus: 2}},
	})
	if err != nil {
		return err
	}
	fmt.Printf("%s has %d vCPUs\n", meta.Name, updated.VirtualMachine.Spec.Compute.Vcpus)
	return nil
}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: go run . NAME")
	}
	if err := run(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}
