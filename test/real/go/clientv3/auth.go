package main

import (
	"context"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

// authChanges changes authentication while a client that may read /app/ is active, and prints the effect on its
// watches, lease, locks and election. Tokens must expire after two seconds.
func authChanges(endpoints []string) {
	login := func(user string) *clientv3.Client {
		return got(clientv3.New(clientv3.Config{Endpoints: endpoints, Username: user, Password: "secret", Logger: zap.NewNop()}))
	}
	root := login("root")
	for _, name := range []string{"root", "app", "stranger"} {
		got(root.UserAdd(background, name, "secret"))
		got(root.RoleAdd(background, name))
		got(root.UserGrantRole(background, name, name))
	}
	got(root.RoleGrantPermission(background, "app", "/app/", "/app0", clientv3.PermissionType(clientv3.PermReadWrite)))

	app := login("app")
	watch := func(client *clientv3.Client) clientv3.WatchChan {
		events := client.Watch(background, "/app/key", clientv3.WithCreatedNotify())
		<-events
		return events
	}
	got(root.Put(background, "/app/key", "before the watch"))
	entitled, stranger, anonymous := watch(app), watch(login("stranger")), watch(login(""))
	lock, election := concurrency.NewMutex(session(root), "/app/lock"), concurrency.NewElection(session(root), "/app/election")
	must(lock.Lock(background))
	must(election.Campaign(background, "root"))
	own := got(concurrency.NewSession(app, concurrency.WithTTL(5)))
	second := concurrency.NewElection(own, "/app/election")
	leaders := second.Observe(background)
	<-leaders
	waiters := make(chan error)
	go func() { waiters <- concurrency.NewMutex(own, "/app/lock").Lock(background) }()
	go func() { waiters <- second.Campaign(background, "app") }()
	present(root, "/app/lock/", 2)
	present(root, "/app/election/", 2)
	// The server's Lock service. These two messages have the fields of its request and response.
	served := concurrency.NewMutex(session(root), "/app/served")
	must(served.Lock(background))
	request := &mvccpb.KeyValue{Key: []byte("/app/served"), CreateRevision: int64(own.Lease())}
	go func() {
		waiters <- app.ActiveConnection().Invoke(background, "/v3lockpb.Lock/Lock", request, &pb.LeaseRevokeResponse{})
	}()
	present(root, "/app/served/", 2)
	time.Sleep(500 * time.Millisecond)
	// The idle watches cannot resume where they began.
	got(root.Put(background, "other", "1"))
	got(root.Compact(background, got(root.Put(background, "other", "2")).Header.Revision))

	step := func(name string, change func()) {
		change()
		got(root.Put(background, "/app/key", name))
		fmt.Println(nextValue(entitled))
	}
	// The client drops the reason for a watch's end unless it is read within 250 ms.
	strangerEnd, anonymousEnd := make(chan string), make(chan string)
	go func() { strangerEnd <- nextValue(stranger) }()
	go func() { anonymousEnd <- nextValue(anonymous) }()
	step("enabled", func() { got(root.AuthEnable(background)) })
	fmt.Println("stranger:", <-strangerEnd)
	fmt.Println("anonymous:", <-anonymousEnd)
	step("user deleted", func() { got(root.UserDelete(background, "stranger")) })
	step("password set", func() { got(root.UserChangePassword(background, "app", "secret")) })
	step("token expired", func() { time.Sleep(6 * time.Second) })
	step("disabled", func() { got(root.AuthDisable(background)) })
	step("enabled again", func() { got(root.AuthEnable(background)) })
	must(lock.Unlock(background))
	must(served.Unlock(background))
	must(election.Resign(background))
	fmt.Println("waiters:", <-waiters, <-waiters, <-waiters)
	fmt.Println("leader:", string((<-leaders).Kvs[0].Value))
	fmt.Println("lease:", got(app.TimeToLive(background, own.Lease())).TTL >= 0)
}

// nextValue returns the value of the next event, or why there is none.
func nextValue(watch clientv3.WatchChan) string {
	ctx, cancel := context.WithTimeout(background, callTimeout)
	defer cancel()
	for {
		select {
		case response, isOpen := <-watch:
			if !isOpen || response.Err() != nil {
				return fmt.Sprint("ended: ", response.Err())
			}
			if len(response.Events) > 0 {
				return string(response.Events[0].Kv.Value)
			}
		case <-ctx.Done():
			return "silent"
		}
	}
}
