package main

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// progressPeriod is the shortest time between two progress requests of one watch cache in Kubernetes 1.38.
const progressPeriod = 100 * time.Millisecond

// onWatchFailure ends the run, unless it is replaced. If it returns, the cache watches again.
var onWatchFailure = check

// watchCache sends etcd what one API server's cache of one resource sends (k8s.io/apiserver/pkg/storage/cacher).
// It keeps no objects, only the revision up to which it has seen all changes.
type watchCache struct {
	client *clientv3.Client
	prefix string

	mutex       sync.Mutex
	changed     *sync.Cond
	revision    int64
	waitingFor  int64     // the highest revision that a get needs
	requestedAt time.Time // of the oldest progress request without a response, or zero
}

// samples collects latencies in milliseconds from many goroutines.
type samples struct {
	mutex  sync.Mutex
	values []float64
}

func (s *samples) addSince(began time.Time) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.values = append(s.values, time.Since(began).Seconds()*1000)
}

func (s *samples) take() (values []float64) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	values, s.values = s.values, nil
	return values
}

// startWatchCache watches without prev_kv. A server may ignore a progress request, so a sample of `progress` lasts
// from the oldest open request to the next notification.
func startWatchCache(ctx context.Context, client *clientv3.Client, prefix string, onEvents func(int), progress *samples) *watchCache {
	w := &watchCache{client: client, prefix: prefix}
	w.changed = sync.NewCond(&w.mutex)
	w.revision = w.currentRevision(ctx)
	// The client finds a watch's stream by the metadata of its context, so progress requests need the same one.
	ctx = clientv3.WithRequireLeader(ctx)
	watch := func() clientv3.WatchChan {
		return client.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(w.revision+1), clientv3.WithProgressNotify())
	}
	responses := watch()
	go func() {
		for {
			var failure error
			for response := range responses {
				failure = response.Err()
				w.receive(response, progress)
				onEvents(len(response.Events))
			}
			if ctx.Err() == context.Canceled {
				return
			}
			onWatchFailure(fmt.Errorf("the watch of %s has ended: %v", prefix, failure))
			time.Sleep(time.Second)
			responses = watch()
		}
	}()
	go w.requestProgress(ctx)
	return w
}

func (w *watchCache) receive(response clientv3.WatchResponse, progress *samples) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if count := len(response.Events); count > 0 {
		w.revision = response.Events[count-1].Kv.ModRevision
	} else if response.IsProgressNotify() {
		w.revision = response.Header.Revision
		if !w.requestedAt.IsZero() {
			progress.addSince(w.requestedAt)
			w.requestedAt = time.Time{}
		}
	}
	w.changed.Broadcast()
}

// requestProgress asks as soon as a get waits, and then once in each period for as long as one does.
func (w *watchCache) requestProgress(ctx context.Context) {
	for {
		w.mutex.Lock()
		for w.revision >= w.waitingFor {
			w.changed.Wait()
		}
		if w.requestedAt.IsZero() {
			w.requestedAt = time.Now()
		}
		w.mutex.Unlock()
		if err := w.client.RequestProgress(ctx); err != nil {
			onWatchFailure(err)
		}
		time.Sleep(progressPeriod)
	}
}

// currentRevision is a linearizable read of a key that does not exist.
func (w *watchCache) currentRevision(ctx context.Context) int64 {
	return must(w.client.Get(ctx, strings.TrimSuffix(w.prefix, "/"))).Header.Revision
}

// consistentGet returns when the cache could serve a get without a resource version.
func (w *watchCache) consistentGet(ctx context.Context) {
	revision := w.currentRevision(ctx)
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.waitingFor = max(w.waitingFor, revision)
	w.changed.Broadcast()
	defer context.AfterFunc(ctx, func() {
		w.mutex.Lock()
		defer w.mutex.Unlock()
		w.changed.Broadcast()
	})()
	for w.revision < revision {
		check(ctx.Err())
		w.changed.Wait()
	}
}
