package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

var endpoints = flag.String("endpoints", "", "load this running cluster, which already holds the objects, until standard input ends")

// These are the API server's --request-timeout and --max-mutating-requests-inflight.
const requestTimeout, updatesInFlight = time.Minute, 200

// loadRunningCluster is the steady phase for a cluster whose members come and go. Each of the -members API servers knows
// all endpoints, and fails over as etcd's client does by default. Each call is printed, with its error if it failed.
func loadRunningCluster() {
	ctx := context.Background()
	onWatchFailure = func(err error) { traced("watch", func() { panic(err) })() }
	var caches []*watchCache
	var seen atomic.Int64
	servers := make([][]*clientv3.Client, *members)
	for m := range servers {
		for r := range resources {
			client := must(clientv3.New(clientv3.Config{Endpoints: strings.Split(*endpoints, ","), Logger: zap.NewNop(),
				DialKeepAliveTime: 30 * time.Second, DialKeepAliveTimeout: 10 * time.Second}))
			caches = append(caches, startWatchCache(ctx, client, prefix(r), func(events int) { seen.Add(int64(events)) }, &samples{}))
			servers[m] = append(servers[m], client)
		}
	}
	firstRevision := caches[0].currentRevision(ctx)

	random := rand.New(rand.NewSource(1))
	noise := make([]byte, 1<<20)
	random.Read(noise)
	var objects [2][]*object
	for r := range objects {
		for _, kv := range must(servers[0][r].Get(ctx, prefix(r), clientv3.WithPrefix(), clientv3.WithKeysOnly())).Kvs {
			objects[r] = append(objects[r], &object{key: string(kv.Key), resource: r, size: []int{podSize(random), 500}[r], revision: kv.ModRevision})
		}
	}
	update := func() {
		kind := objects[rand.Intn(2)]
		o := kind[rand.Intn(len(kind))]
		o.Lock()
		defer o.Unlock()
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		value := string(noise[rand.Intn(len(noise)-o.size):][:o.size])
		for {
			response := must(servers[rand.Intn(*members)][o.resource].Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(o.key), "=", o.revision)).
				Then(clientv3.OpPut(o.key, value)).Else(clientv3.OpGet(o.key)).Commit())
			if response.Succeeded {
				o.revision = response.Header.Revision
				return
			}
			// An earlier update reported a failure, but was applied.
			o.revision = response.Responses[0].GetResponseRange().Kvs[0].ModRevision
		}
	}
	get := func() {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		caches[rand.Intn(len(caches))].consistentGet(ctx)
	}

	running, stop := context.WithCancel(ctx)
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	fmt.Printf("{\"kind\":\"start\",\"atMs\":%d}\n", time.Now().UnixMilli())
	calls := []func(){
		func() { pacedUntil(running, *rate, updatesInFlight**members, traced("update", update)) },
		func() { pacedUntil(running, *gets, 2*updatesInFlight**members, traced("get", get)) },
	}
	parallel(len(calls), func(i int) { calls[i]() })

	// Each revision is one event for each API server.
	traced("watch", func() {
		expected := (caches[0].currentRevision(ctx) - firstRevision) * int64(*members)
		for deadline := time.Now().Add(requestTimeout); seen.Load() != expected; time.Sleep(5 * time.Millisecond) {
			if time.Now().After(deadline) {
				panic(fmt.Sprintf("%d of %d events", seen.Load(), expected))
			}
		}
	})()
}

// pacedUntil calls work at a fixed rate until ctx ends. It leaves out the calls that are due while `inFlight` others
// are open, so a machine that cannot carry the rate sets a lower one.
func pacedUntil(ctx context.Context, perSecond, inFlight int, work func()) {
	var group sync.WaitGroup
	open := make(chan struct{}, inFlight)
	began := time.Now()
	for i := 0; perSecond > 0 && ctx.Err() == nil; i++ {
		time.Sleep(time.Until(began.Add(time.Duration(i) * time.Second / time.Duration(perSecond))))
		select {
		case open <- struct{}{}:
			group.Go(func() {
				work()
				<-open
			})
		default:
		}
	}
	group.Wait()
}
