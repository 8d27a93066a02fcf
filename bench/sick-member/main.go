// sickload sends puts and linearizable gets on a schedule with etcd's Go client, for load.ts.
//
// It prints a line when the schedule begins, and all calls as JSON when the last one has ended. A call never waits for
// an earlier one, and its latency counts from its scheduled time.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/stats"
)

var (
	pinned   = flag.String("pinned", "", "endpoints that each get a client of their own")
	spread   = flag.String("spread", "", "endpoints of the client that lists all members")
	rate     = flag.Int("rate", 200, "calls per second of each kind of client")
	duration = flag.Duration("duration", 0, "of the schedule")
	deadline = flag.Duration("deadline", 10*time.Second, "of a call")
)

var value = strings.Repeat("v", 256)

type call struct {
	Client string  `json:"client"`
	AtMs   float64 `json:"atMs"`
	TookMs float64 `json:"tookMs"`
	// Only a put has a key. No other call puts it.
	Key   string `json:"key,omitempty"`
	Error string `json:"error,omitempty"`
	Term  uint64 `json:"term,omitempty"`
	// A get missed a put that had been acknowledged before it began.
	IsStale bool `json:"isStale,omitempty"`
}

// refusals counts the attempts that a member reset with REFUSED_STREAM. The client repeats most of them unseen.
type refusals struct{ atomic.Int64 }

func (*refusals) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
func (*refusals) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (*refusals) HandleConn(context.Context, stats.ConnStats)                       {}
func (r *refusals) HandleRPC(_ context.Context, event stats.RPCStats) {
	if end, ok := event.(*stats.End); ok && end.Error != nil && strings.Contains(end.Error.Error(), "REFUSED_STREAM") {
		r.Add(1)
	}
}

var (
	refused          refusals
	lastAcknowledged atomic.Value
)

func connect(endpoints ...string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithStatsHandler(&refused), grpc.WithNoProxy()}})
	if err == nil {
		ctx, cancel := context.WithTimeout(context.Background(), *deadline)
		defer cancel()
		_, err = client.Put(ctx, "connected", value)
	}
	if err != nil {
		log.Fatalf("%v: %v", endpoints, err)
	}
	return client
}

func (c *call) send(ctx context.Context, client *clientv3.Client) error {
	if c.Key != "" {
		response, err := client.Put(ctx, c.Key, value)
		if err == nil {
			c.Term = response.Header.RaftTerm
			lastAcknowledged.Store(c.Key)
		}
		return err
	}
	response, err := client.Get(ctx, lastAcknowledged.Load().(string))
	if err == nil {
		c.Term, c.IsStale = response.Header.RaftTerm, len(response.Kvs) == 0
	}
	return err
}

// run gives each client a put and a get in turn.
func run(name string, clients []*clientv3.Client, began time.Time) []call {
	calls := make([]call, int(duration.Seconds()*float64(*rate)))
	var group sync.WaitGroup
	for i := range calls {
		offset := time.Duration(i) * time.Second / time.Duration(*rate)
		due, c := began.Add(offset), &calls[i]
		c.Client, c.AtMs = name, offset.Seconds()*1000
		if i%2 == 0 {
			c.Key = fmt.Sprintf("put/%s/%d", name, i)
		}
		time.Sleep(time.Until(due))
		group.Go(func() {
			ctx, cancel := context.WithDeadline(context.Background(), due.Add(*deadline))
			defer cancel()
			if err := c.send(ctx, clients[i/2%len(clients)]); err != nil {
				c.Error = err.Error()
			}
			c.TookMs = time.Since(due).Seconds() * 1000
		})
	}
	group.Wait()
	return calls
}

func main() {
	flag.Parse()
	var pinnedClients []*clientv3.Client
	for _, endpoint := range strings.Split(*pinned, ",") {
		pinnedClients = append(pinnedClients, connect(endpoint))
	}
	spreadClient := connect(strings.Split(*spread, ",")...)
	lastAcknowledged.Store("connected")

	fmt.Println("begun")
	began := time.Now()
	ofPinned := make(chan []call)
	go func() { ofPinned <- run("pinned", pinnedClients, began) }()
	calls := append(run("spread", []*clientv3.Client{spreadClient}, began), <-ofPinned...)
	if err := json.NewEncoder(os.Stdout).Encode(map[string]any{"calls": calls, "refused": refused.Load()}); err != nil {
		log.Fatal(err)
	}
}
