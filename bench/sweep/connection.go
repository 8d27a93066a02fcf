// Connections to the member, with a delay in each direction.
package main

import (
	"bytes"
	"context"
	"math"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
)

// One source address has about 28,000 ports, and finding a free one gets slow long before that.
const connectionsPerAddress = 5000

var dialed atomic.Int64

// connect returns once the connection is established.
func connect(ctx context.Context, roundTripMs int, options ...grpc.DialOption) *grpc.ClientConn {
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		var dialer net.Dialer
		if extra := dialed.Add(1) / connectionsPerAddress; extra > 0 {
			dialer.LocalAddr = &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(1+extra))}
		}
		socket, err := dialer.DialContext(ctx, "tcp", address)
		if err != nil || roundTripMs == 0 {
			return socket, err
		}
		near, far := net.Pipe()
		oneWay := time.Duration(roundTripMs) * time.Millisecond / 2
		go forward(far, socket, oneWay)
		go forward(socket, far, oneWay)
		return near, nil
	}
	options = append(options, grpc.WithContextDialer(dial), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)), grpc.WithNoProxy())
	conn := must(grpc.NewClient("passthrough:///"+*endpoint, options...))
	conn.Connect()
	for state := conn.GetState(); state != connectivity.Ready; state = conn.GetState() {
		require(state != connectivity.TransientFailure, "a connection was refused")
		conn.WaitForStateChange(ctx, state)
	}
	return conn
}

// forward delays what `from` sends. The bandwidth is not limited.
func forward(from, to net.Conn, delay time.Duration) {
	type chunk struct {
		due  time.Time
		data []byte
	}
	chunks := make(chan chunk, 1<<16)
	go func() {
		defer close(chunks)
		buffer := make([]byte, 256<<10)
		for {
			length, err := from.Read(buffer)
			if err != nil {
				return
			}
			chunks <- chunk{time.Now().Add(delay), bytes.Clone(buffer[:length])}
		}
	}()
	defer to.Close()
	for next := range chunks {
		time.Sleep(time.Until(next.due))
		if _, err := to.Write(next.data); err != nil {
			return
		}
	}
}
