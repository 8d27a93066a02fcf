package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/stats"
)

// attempts counts what a client sends, including the retries that grpc-go hides from it.
type attempts struct {
	name                    string
	calls, retries, watches atomic.Int64
}

func (a *attempts) TagRPC(ctx context.Context, info *stats.RPCTagInfo) context.Context {
	if info.FullMethodName != "/etcdserverpb.Watch/Watch" {
		a.calls.Add(1)
	} else if a.watches.Add(1) > 1 && a.name == "idle" {
		fmt.Println("idle: resumed")
	}
	return ctx
}

func (a *attempts) HandleRPC(_ context.Context, event stats.RPCStats) {
	if begin, ok := event.(*stats.Begin); ok && begin.IsTransparentRetryAttempt {
		a.retries.Add(1)
	}
}

func (*attempts) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (*attempts) HandleConn(context.Context, stats.ConnStats)                       {}

func counted(name string, endpoints []string) (*clientv3.Client, *attempts) {
	count := &attempts{name: name}
	options := []grpc.DialOption{grpc.WithStatsHandler(count)}
	return got(clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop(), DialOptions: options})), count
}

// moves writes, reads and watches with a spread client and with one that is pinned to the first endpoint. A third client
// is pinned and only watches. Panics if a call fails, a write is applied twice, or a watch misses or repeats a revision.
func moves(endpoints []string) {
	spread, spreadCount := counted("spread", endpoints)
	pinned, pinnedCount := counted("pinned", endpoints[:1])
	idle, idleCount := counted("idle", endpoints[:1])
	// Round robin covers all members only when all connections are up.
	for seen := map[uint64]bool{}; len(seen) < len(endpoints); {
		seen[got(spread.Get(background, "key")).Header.MemberId] = true
	}
	first := got(pinned.Put(background, "key", "")).Header.Revision

	var watching, writing sync.WaitGroup
	watch := func(ctx context.Context, client *clientv3.Client) {
		responses := client.Watch(ctx, "key", clientv3.WithPrefix(), clientv3.WithRev(first))
		watching.Go(func() {
			next := first
			for response := range responses {
				must(response.Err())
				for _, event := range response.Events {
					if event.Kv.ModRevision != next {
						panic(fmt.Sprint("expected revision ", next, ", got ", event.Kv.ModRevision))
					}
					next++
					if string(event.Kv.Value) == end {
						return
					}
				}
			}
			panic("the watch has ended")
		})
	}
	// Watches with different metadata get streams of their own, one at each member.
	for _, endpoint := range endpoints {
		watch(clientv3.WithRequireLeader(metadata.AppendToOutgoingContext(background, "stream", endpoint)), spread)
	}
	watch(clientv3.WithRequireLeader(background), pinned)
	watch(background, idle)

	var written atomic.Int64
	var stopped atomic.Bool
	for i := range 8 {
		client := []*clientv3.Client{spread, pinned}[i%2]
		writing.Go(func() {
			for n := 0; n < 15 || !stopped.Load(); n++ {
				ctx, cancel := context.WithTimeout(background, callTimeout)
				key := fmt.Sprint("key/", i, "/", n)
				got(client.Put(ctx, key, ""))
				written.Add(1)
				if got(client.Get(ctx, key)).Count != 1 {
					panic("a read missed " + key)
				}
				cancel()
				time.Sleep(between)
			}
		})
	}
	fmt.Println("works")
	io.ReadAll(os.Stdin)
	stopped.Store(true)
	writing.Wait()
	if last := got(pinned.Put(background, "key", end)).Header.Revision; last != first+written.Load()+1 {
		panic(fmt.Sprint(written.Load(), " writes made ", last-first-1, " revisions"))
	}
	watching.Wait()
	fmt.Println("spread:", spreadCount.watches.Load(), "watch streams")
	fmt.Println("pinned:", pinnedCount.watches.Load(), "watch streams, most calls were sent once:",
		4*pinnedCount.retries.Load() < pinnedCount.calls.Load())
	fmt.Println("idle:", idleCount.watches.Load(), "watch streams")
}
