// Process-level failures for etcd's robustness suite. They replace the suite's gofail points, which only etcd's own
// program has. run.sh copies this file into a copy of the suite's package `failpoint`.
package failpoint

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"os"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"go.uber.org/zap"

	"go.etcd.io/etcd/tests/v3/framework/e2e"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
)

// situation is the context of one injected failure: the cluster and the target member.
type situation struct {
	ctx     context.Context
	t       *testing.T
	cluster *e2e.EtcdProcessCluster
	member  e2e.EtcdProcess
	request func(trigger) []report.ClientReport
}

type outside struct {
	name string
	harm func(situation) ([]report.ClientReport, error)
}

var (
	GracefulRestart = outside{"gracefulRestart", func(s situation) ([]report.ClientReport, error) { return nil, s.member.Restart(s.ctx) }}
	KillAll         = outside{"killAll", func(s situation) ([]report.ClientReport, error) { return nil, killAndStart(s.ctx, s.cluster.Procs...) }}
	PauseLeader     = outside{"pauseLeader", func(s situation) ([]report.ClientReport, error) {
		leader := s.cluster.Procs[s.cluster.WaitLeader(s.t)]
		if err := leader.Pause(); err != nil {
			return nil, err
		}
		time.Sleep(time.Second + upTo(2*time.Second))
		return nil, leader.Resume()
	}}
	// The suite's own black hole drops only the connections to a member.
	PartitionUntilSnapshot = outside{"partitionUntilSnapshot", func(s situation) ([]report.ClientReport, error) {
		if err := dropDialled(s, "-A"); err != nil {
			return nil, err
		}
		err := Blackhole(s.ctx, s.t, s.member, s.cluster, true)
		return nil, errors.Join(err, dropDialled(s, "-D"))
	}}
	KillInDefragment = killDuring("killInDefragment", triggerDefrag{})
	KillInCompaction = killDuring("killInCompaction", triggerCompact{multiBatchCompaction: true})
)

func init() {
	// The suite's timeout of 200 ms is too short on a busy machine.
	if timeout, err := time.ParseDuration(os.Getenv("REQUEST_TIMEOUT")); err == nil {
		traffic.RequestTimeout = timeout
	}
	chosen := regexp.MustCompile(os.Getenv("FAILURES"))
	allFailpoints = nil
	for _, f := range []Failpoint{
		KillFailpoint, KillAll, GracefulRestart, PauseLeader, KillInDefragment, BlackholePeerNetwork, DelayPeerNetwork, DropPeerNetwork,
		MemberReplace, MemberDowngrade, MemberDowngradeUpgrade,
	} {
		if chosen.MatchString(f.Name()) {
			allFailpoints = append(allFailpoints, f)
		}
	}
}

func (f outside) Name() string { return f.name }

func (f outside) Available(e2e.EtcdProcessClusterConfig, e2e.EtcdProcess, traffic.Profile) bool {
	return true
}

func (f outside) Inject(ctx context.Context, t *testing.T, _ *zap.Logger, cluster *e2e.EtcdProcessCluster, base time.Time, ids identity.Provider) ([]report.ClientReport, error) {
	member := cluster.Procs[rand.Intn(len(cluster.Procs))]
	return f.harm(situation{ctx, t, cluster, member, func(request trigger) []report.ClientReport {
		reports, _ := request.Trigger(ctx, t, member, cluster, base, ids) // It fails when the member dies under it.
		return reports
	}})
}

// dropDialled adds or deletes the rules that drop the member's own connections to its peers, in both directions.
// run.sh gives each member its peer port as its group ID.
func dropDialled(s situation, action string) error {
	rules := [][]string{{"INPUT", "-m", "connmark", "--mark", "1", "-j", "DROP"}}
	for _, peer := range s.cluster.Procs {
		rules = append(rules, []string{"OUTPUT", "-m", "owner", "--gid-owner", s.member.Config().PeerURL.Port(),
			"-p", "tcp", "--dport", peer.Config().PeerURL.Port(), "-j", "CONNMARK", "--set-mark", "1"})
	}
	for _, rule := range rules {
		if output, err := exec.Command("iptables", append([]string{action}, rule...)...).CombinedOutput(); err != nil {
			return fmt.Errorf("iptables: %w: %s", err, output)
		}
	}
	return nil
}

// killDuring kills a member up to 30 ms after the request began.
func killDuring(name string, request trigger) outside {
	return outside{name, func(s situation) ([]report.ClientReport, error) {
		reports := make(chan []report.ClientReport, 1)
		go func() { reports <- s.request(request) }()
		time.Sleep(upTo(30 * time.Millisecond))
		err := killAndStart(s.ctx, s.member)
		return <-reports, err
	}}
}

// killAndStart kills all the members before it restarts any. They start concurrently, since one alone has no quorum.
func killAndStart(ctx context.Context, members ...e2e.EtcdProcess) error {
	for _, member := range members {
		if err := member.Kill(); err != nil {
			return err
		}
	}
	started := make(chan error)
	for _, member := range members {
		go func() {
			if err := member.Wait(ctx); err != nil {
				started <- err
				return
			}
			started <- member.Start(ctx)
		}()
	}
	var failure error
	for range members {
		if err := <-started; err != nil {
			failure = err
		}
	}
	return failure
}

func upTo(limit time.Duration) time.Duration { return time.Duration(rand.Int63n(int64(limit))) }
