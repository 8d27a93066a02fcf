package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/client/v3/leasing"
)

const (
	callTimeout = 30 * time.Second
	between     = 5 * time.Millisecond
	end         = "end"
)

// restarts holds a lock and writes through caches while members restart. It prints a line for each duplicate or
// out-of-order event, each acknowledged write without an event, each cache that is stale in the end, and a lost lock.
// Then it prints how much was written.
func restarts(endpoints []string) {
	client := dial(endpoints)
	lock := concurrency.NewMutex(session(client), "lock")
	must(lock.Lock(background))
	told := make(chan map[int64]string)
	go func() { told <- follow(client) }()
	var mutex sync.Mutex
	acknowledged := map[int64]string{}
	stop := make(chan struct{})
	var writing sync.WaitGroup
	caches := make([]clientv3.KV, 3)
	for i := range caches {
		cache, closeCache, err := leasing.NewKV(dial(endpoints), "owner/", concurrency.WithTTL(30))
		must(err)
		defer closeCache()
		caches[i] = cache
		writing.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				case <-time.After(between):
				}
				ctx, cancel := context.WithTimeout(background, callTimeout)
				key, value := fmt.Sprint("key", n%3), fmt.Sprint(i, "/", n)
				cache.Get(ctx, key)
				if put, err := cache.Put(ctx, key, value); err == nil {
					mutex.Lock()
					acknowledged[put.Header.Revision] = value
					mutex.Unlock()
				}
				cancel()
			}
		})
	}
	fmt.Println("works")
	io.ReadAll(os.Stdin)
	close(stop)
	writing.Wait()
	got(client.Put(background, "key", end))
	events := <-told
	for revision, value := range acknowledged {
		if events[revision] != value {
			fmt.Println("not told:", revision, value)
		}
	}
	for _, kv := range got(client.Get(background, "key", clientv3.WithPrefix())).Kvs {
		for i, cache := range caches {
			if cached := got(cache.Get(background, string(kv.Key))).Kvs[0]; cached.ModRevision != kv.ModRevision {
				fmt.Println("stale:", i, cached, kv)
			}
		}
	}
	if !got(client.Txn(background).If(lock.IsOwner()).Commit()).Succeeded {
		fmt.Println("the lock was lost")
	}
	fmt.Println("written:", len(acknowledged))
}

// follow returns the writes to the keys by revision. It resumes a watch that ends because there is no leader.
func follow(client *clientv3.Client) map[int64]string {
	told, last := map[int64]string{}, int64(0)
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(background))
	defer cancel()
	for {
		for response := range client.Watch(ctx, "key", clientv3.WithPrefix(), clientv3.WithRev(last+1)) {
			for _, event := range response.Events {
				revision, value := event.Kv.ModRevision, string(event.Kv.Value)
				if revision <= last {
					fmt.Println("told again:", revision, "after", last)
				}
				told[revision], last = value, revision
				if value == end {
					return told
				}
			}
		}
	}
}
