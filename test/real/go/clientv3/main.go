// Exercises the higher-level features of etcd's Go client: locks, elections, STM, queues, watches and naming.
// usage: clientv3 situations ENDPOINT     on an empty member; prints each step's result, for comparing servers
//
//	clientv3 restarts ENDPOINT...    keeps working while members restart, until stdin closes (restarts.go)
//	clientv3 moves ENDPOINT...       keeps working while the first member sheds clients, until stdin closes (moves.go)
//	clientv3 auth ENDPOINT           changes authentication under open calls, on an empty member (auth.go)
package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	recipe "go.etcd.io/etcd/client/v3/experimental/recipes"
	"go.etcd.io/etcd/client/v3/namespace"
	"go.etcd.io/etcd/client/v3/naming/endpoints"
	"go.etcd.io/etcd/client/v3/naming/resolver"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
)

// patience is the timeout of calls that are expected to block.
const patience = 2 * time.Second

var background = context.Background()

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func got[T any](value T, err error) T {
	must(err)
	return value
}

func dial(endpoints []string) *clientv3.Client {
	return got(clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: 10 * time.Second, Logger: zap.NewNop()}))
}

func session(client *clientv3.Client) *concurrency.Session {
	return got(concurrency.NewSession(client, concurrency.WithTTL(30)))
}

func briefly(call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(background, patience)
	defer cancel()
	return call(ctx)
}

// present waits until the prefix has the given number of keys. Lock waiters have a key too.
func present(client *clientv3.Client, prefix string, keys int64) {
	for got(client.Get(background, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly())).Count != keys {
		time.Sleep(10 * time.Millisecond)
	}
}

func main() {
	if os.Args[1] == "restarts" {
		restarts(os.Args[2:])
		return
	}
	if os.Args[1] == "moves" {
		moves(os.Args[2:])
		return
	}
	if os.Args[1] == "auth" {
		authChanges(os.Args[2:])
		return
	}
	client := dial(os.Args[2:])
	for _, situation := range []func(*clientv3.Client){locks, elections, accounts, queues, watches, names} {
		situation(client)
	}
}

func locks(client *clientv3.Client) {
	first, second, third := session(client), session(client), session(client)
	held, other, last := concurrency.NewMutex(first, "lock"), concurrency.NewMutex(second, "lock"), concurrency.NewMutex(third, "lock")
	fmt.Println("lock:", held.Lock(background), held.Lock(background), other.TryLock(background), briefly(other.Lock), other.Unlock(background))
	present(client, "lock/", 1)
	locked := make(chan error)
	go func() { locked <- other.Lock(background) }()
	present(client, "lock/", 2)
	must(first.Close())
	fmt.Println("after the end of a session:", <-locked)
	go func() { locked <- last.Lock(background) }()
	present(client, "lock/", 2)
	got(client.Revoke(background, third.Lease()))
	<-third.Done()
	must(other.Unlock(background))
	fmt.Println("without a lease:", <-locked, last.Lock(background))
}

func elections(client *clientv3.Client) {
	first, second := concurrency.NewElection(session(client), "election"), concurrency.NewElection(session(client), "election")
	ctx, cancel := context.WithCancel(background)
	seen := second.Observe(ctx)
	leader := func() string { return string((<-seen).Kvs[0].Value) }
	must(first.Campaign(background, "a"))
	fmt.Println("leader:", leader(), briefly(func(ctx context.Context) error { return second.Campaign(ctx, "late") }))
	won := make(chan error)
	go func() { won <- second.Campaign(background, "b") }()
	present(client, "election/", 2)
	both := got(client.Get(background, "election")).Header.Revision
	resumed := concurrency.ResumeElection(session(client), "election", first.Key(), first.Rev())
	must(resumed.Proclaim(background, "resumed"))
	fmt.Println("leader:", leader())
	got(client.Compact(background, both))
	fmt.Println("next:", resumed.Resign(background), <-won, leader(), first.Proclaim(background, "old"))
	cancel()
	_, open := <-seen
	fmt.Println("observed on:", open)
}

// accounts transfers money between four accounts, at each STM isolation level that preserves the sum.
func accounts(client *clientv3.Client) {
	for _, level := range []concurrency.Isolation{concurrency.SerializableSnapshot, concurrency.Serializable, concurrency.RepeatableReads} {
		var group sync.WaitGroup
		for worker := range 6 {
			group.Go(func() {
				for turn := range 10 {
					from, to := fmt.Sprint("account", (worker+turn)%4), fmt.Sprint("account", (worker+turn+1+turn%3)%4)
					got(concurrency.NewSTM(client, func(stm concurrency.STM) error {
						var a, b int
						fmt.Sscan(stm.Get(from), &a)
						fmt.Sscan(stm.Get(to), &b)
						stm.Put(from, fmt.Sprint(a-1))
						stm.Put(to, fmt.Sprint(b+1))
						return nil
					}, concurrency.WithIsolation(level)))
				}
			})
		}
		group.Wait()
		sum := 0
		for _, kv := range got(client.Get(background, "account", clientv3.WithPrefix())).Kvs {
			var amount int
			fmt.Sscan(string(kv.Value), &amount)
			sum += amount
		}
		fmt.Println("sum:", sum)
	}
}

func queues(client *clientv3.Client) {
	through := make(chan error, 4)
	for range 4 {
		go func() {
			barrier := recipe.NewDoubleBarrier(session(client), "barrier", 4)
			through <- errors.Join(barrier.Enter(), barrier.Leave())
		}()
	}
	fmt.Println("barrier:", <-through, <-through, <-through, <-through)
	queue := recipe.NewPriorityQueue(client, "queue")
	for i := range 6 {
		must(queue.Enqueue(fmt.Sprint(i), uint16(i%3)))
	}
	for range 6 {
		fmt.Println("next:", got(queue.Dequeue()))
	}
	reader, writer := recipe.NewRWMutex(session(client), "rw"), recipe.NewRWMutex(session(client), "rw")
	must(reader.RLock())
	go func() { through <- writer.Lock() }()
	present(client, "rw/", 2)
	fmt.Println("writer:", len(through), reader.RUnlock(), <-through, writer.Unlock())
}

func watches(client *clientv3.Client) {
	kv := namespace.NewKV(client.KV, "space/")
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(background))
	options := []clientv3.OpOption{clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithCreatedNotify(), clientv3.WithFragment()}
	events := namespace.NewWatcher(client.Watcher, "space/").Watch(ctx, "", options...)
	fmt.Println("created:", (<-events).Created)
	got(kv.Put(background, "key", "old"))
	got(kv.Txn(background).If(clientv3.Compare(clientv3.Value("key"), "=", "old")).Then(clientv3.OpPut("key", "new"), clientv3.OpPut("more", "")).Commit())
	got(kv.Delete(background, "", clientv3.WithPrefix()))
	for range 3 {
		for _, event := range (<-events).Events {
			fmt.Printf("%v %s %q was %q\n", event.Type, event.Kv.Key, event.Kv.Value, event.PrevKv.GetValue())
		}
	}
	must(client.RequestProgress(ctx))
	progress := <-events
	cancel()
	_, open := <-events
	compacted := <-client.Watch(background, "space/", clientv3.WithRev(1))
	fmt.Println("progress:", progress.IsProgressNotify(), "open:", open, "compacted:", compacted.Err())
}

// names has a gRPC client resolve a service's servers through etcd, and follow them as they are added and removed.
func names(client *clientv3.Client) {
	manager := got(endpoints.NewManager(client, "service"))
	connection := got(grpc.NewClient("etcd:///service", grpc.WithResolvers(got(resolver.NewBuilder(client))),
		grpc.WithDefaultServiceConfig(`{"loadBalancingPolicy":"round_robin"}`), grpc.WithTransportCredentials(insecure.NewCredentials())))
	answering := func(wanted int) int {
		for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(10 * time.Millisecond) {
			servers := map[string]bool{}
			for range 4 * wanted {
				var server peer.Peer
				got(healthpb.NewHealthClient(connection).Check(background, nil, grpc.Peer(&server), grpc.WaitForReady(true)))
				servers[server.Addr.String()] = true
			}
			if len(servers) == wanted || time.Now().After(deadline) {
				return len(servers)
			}
		}
	}
	for i := range 3 {
		listener := got(net.Listen("tcp", "127.0.0.1:0"))
		server := grpc.NewServer()
		healthpb.RegisterHealthServer(server, health.NewServer())
		go server.Serve(listener)
		must(manager.AddEndpoint(background, fmt.Sprint("service/", i), endpoints.Endpoint{Addr: listener.Addr().String()}))
		fmt.Println("servers:", answering(i+1))
	}
	must(manager.DeleteEndpoint(background, "service/1"))
	fmt.Println("servers:", answering(2), len(got(manager.List(background))))
}
