// The workloads with watchers. They use the bare stream: etcd's client creates one watcher per round trip, and spends
// more CPU on an event than a server does.
package main

import (
	"context"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
)

func create(stream pb.Watch_WatchClient, request *pb.WatchCreateRequest) {
	check(stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: request}}))
}

func receive(stream pb.Watch_WatchClient) *pb.WatchResponse {
	response := must(stream.Recv())
	if response.Canceled {
		require(false, "a watcher was canceled: %s", response.CancelReason)
	}
	return response
}

// watch measures how late the events of `count` puts reach a watcher with prev_kv. The puts are sent from nearby on a
// schedule, and delays count from that schedule, so a slow member cannot lower the load.
func watch(ctx context.Context) figures {
	kv, value := pb.NewKVClient(connect(ctx, 0)), newValue()
	stream := must(pb.NewWatchClient(connect(ctx, *roundTripMs)).Watch(ctx))
	create(stream, &pb.WatchCreateRequest{Key: []byte("watch/"), RangeEnd: []byte("watch0"), PrevKv: true})
	receive(stream)
	began := time.Now()
	due := func(i int) time.Time { return began.Add(time.Duration(i) * time.Second / time.Duration(*rate)) }
	latencies, delays := make([]float64, *count), []float64{}
	var writers sync.WaitGroup
	writers.Go(func() {
		for i := range *count {
			time.Sleep(time.Until(due(i)))
			writers.Go(func() {
				numbered := slices.Clone(value)
				binary.BigEndian.PutUint32(numbered, uint32(i))
				must(kv.Put(ctx, &pb.PutRequest{Key: keyOf("watch", i%4), Value: numbered}))
				latencies[i] = msSince(due(i))
			})
		}
	})
	for len(delays) < *count {
		for _, event := range receive(stream).Events {
			delays = append(delays, msSince(due(int(binary.BigEndian.Uint32(event.Kv.Value)))))
		}
	}
	writers.Wait()
	return figures{"put p50": quantile(latencies, 0.5), "event p50": quantile(delays, 0.5), "event p90": quantile(delays, 0.9)}
}

// history measures how long a watcher from an old revision takes to receive `count` events.
func history(ctx context.Context) figures {
	stream := must(pb.NewWatchClient(connect(ctx, *roundTripMs)).Watch(ctx))
	began := time.Now()
	create(stream, &pb.WatchCreateRequest{Key: firstKey, RangeEnd: keysEnd, StartRevision: *revision})
	for events := 0; events < *count; {
		events += len(receive(stream).Events)
	}
	return figures{"duration": msSince(began)}
}

// crowd opens the connections with equal shares of the watchers. It measures that, then rounds in which every watcher
// gets one event, and then puts that nobody watches.
func crowd(ctx context.Context) figures {
	each := *watchers / *connections
	watchedKeys, rounds := min(each, 1000), max(1, min(50, 20_000 / *watchers))
	streams := make([]pb.Watch_WatchClient, *connections)
	var round sync.WaitGroup
	result := figures{}
	result["creation"] = parallel(*connections, 100, func(c int) {
		// With the default buffers of 32 kB, many connections would take gigabytes here.
		conn := connect(ctx, *roundTripMs, grpc.WithReadBufferSize(4096), grpc.WithWriteBufferSize(4096))
		streams[c] = must(pb.NewWatchClient(conn).Watch(ctx))
		go func() {
			for i := range each {
				create(streams[c], &pb.WatchCreateRequest{Key: keyOf("crowd", i%watchedKeys)})
			}
		}()
		for range each {
			require(receive(streams[c]).Created, "an event came before the first put")
		}
	})
	for _, stream := range streams {
		go func() {
			for {
				for events := 0; events < each; {
					events += len(receive(stream).Events)
				}
				round.Done()
			}
		}()
	}
	kv, value := pb.NewKVClient(connect(ctx, 0)), newValue()
	result["events"] = parallel(rounds, 1, func(int) {
		round.Add(*connections)
		parallel(watchedKeys, *callers, func(i int) { must(kv.Put(ctx, &pb.PutRequest{Key: keyOf("crowd", i), Value: value})) })
		round.Wait()
	})
	result["other puts"] = puts(ctx)["duration"]
	return result
}
