// Calls a member with jetcd and grpc-java, and prints one line for each response or error. Argument: the port on
// 127.0.0.1.

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.util.concurrent.ListenableFuture;
import com.google.protobuf.ByteString;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KV;
import io.etcd.jetcd.Watch;
import io.etcd.jetcd.api.KVGrpc;
import io.etcd.jetcd.api.PutRequest;
import io.etcd.jetcd.api.RangeRequest;
import io.etcd.jetcd.auth.Permission;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.DeleteOption;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.LeaseOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.watch.WatchResponse;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

public class Jetcd {
  static final int BIG_VALUES = 10;

  static ByteSequence bytes(String text) {
    return ByteSequence.from(text, UTF_8);
  }

  static void print(String name, Object answer) {
    System.out.println(name + ": " + String.valueOf(answer).replaceAll("\\s+", " "));
  }

  /** Prints a call's response, or the root cause of its failure. */
  static <T> T tell(String name, Callable<? extends Future<T>> call) {
    try {
      T answer = call.call().get(20, TimeUnit.SECONDS);
      print(name, answer);
      return answer;
    } catch (Exception error) {
      Throwable cause = error;
      while (cause.getCause() != null) cause = cause.getCause();
      print(name, cause);
      return null;
    }
  }

  /** Returns the watch's events, errors and completion as text. */
  static BlockingQueue<String> watch(Client client, String prefix, WatchOption.Builder option) {
    BlockingQueue<String> seen = new LinkedBlockingQueue<>();
    client.getWatchClient().watch(bytes(prefix), option.isPrefix(true).withCreateNotify(true).build(), new Watch.Listener() {
      public void onNext(WatchResponse response) {
        if (response.isCreatedNotify()) seen.add("created");
        response.getEvents().forEach(event -> seen.add(event.getEventType() + " " + event.getKeyValue().getKey() + "="
            + event.getKeyValue().getValue() + " at " + event.getKeyValue().getModRevision() + ", before " + event.getPrevKV().getValue()));
      }

      public void onError(Throwable error) {
        seen.add(error.toString());
      }

      public void onCompleted() {
        seen.add("end");
      }
    });
    return seen;
  }

  static void next(String name, BlockingQueue<String> seen, int count) throws InterruptedException {
    for (int i = 0; i < count; i++) print(name, seen.poll(10, TimeUnit.SECONDS));
  }

  static void keys(Client client) throws Exception {
    KV kv = client.getKVClient();
    for (String key : List.of("b", "a", "c", "a")) tell("put", () -> kv.put(bytes(key), bytes("of " + key), PutOption.builder().withPrevKV().build()));
    var some = GetOption.builder().withRange(bytes("d")).withLimit(2);
    tell("get", () -> kv.get(bytes("a"), some.withSortField(GetOption.SortTarget.MOD).withSortOrder(GetOption.SortOrder.DESCEND).build()));
    tell("get of revision 2", () -> kv.get(bytes("a"), some.withRevision(2).withKeysOnly(true).build()));
    tell("get of the future", () -> kv.get(bytes("a"), some.withRevision(99).build()));
    tell("no key", () -> kv.put(bytes(""), bytes("")));
    var older = new Cmp(bytes("a"), Cmp.Op.GREATER, CmpTarget.version(1));
    Op inner = Op.txn(new Cmp[] {older}, new Op[] {Op.put(bytes("d"), bytes("1"), PutOption.DEFAULT)}, new Op[0]);
    tell("txn", () -> kv.txn().If(older).Then(inner, Op.get(bytes("d"), GetOption.DEFAULT), Op.delete(bytes("b"), DeleteOption.DEFAULT)).commit());
    tell("txn with a key twice", () -> kv.txn().Then(inner, Op.put(bytes("d"), bytes("2"), PutOption.DEFAULT)).commit());

    var all = watch(client, "", WatchOption.builder().withRange(bytes("\0")).withRevision(2).withPrevKV(true));
    next("watch from revision 2", all, 7);
    var deletions = watch(client, "c", WatchOption.builder().withNoPut(true));
    next("watch of deletions", deletions, 1);
    tell("delete", () -> kv.delete(bytes("c"), DeleteOption.builder().withPrevKV(true).build()));
    next("watch of deletions", deletions, 1);
    tell("compact", () -> kv.compact(4));
    next("watch of compacted", watch(client, "a", WatchOption.builder().withRevision(2)), 3);
  }

  static void sessions(Client client) throws Exception {
    var leases = client.getLeaseClient();
    long one = leases.grant(60).get().getID();
    long two = leases.grant(60).get().getID();
    tell("put with a lease", () -> client.getKVClient().put(bytes("leased"), bytes(""), PutOption.builder().withLeaseId(one).build()));
    print("keys of the lease", leases.timeToLive(one, LeaseOption.builder().withAttachedKeys().build()).get().getKeys());
    tell("keep alive", () -> leases.keepAliveOnce(one));
    tell("keep alive of none", () -> leases.keepAliveOnce(99));
    var lock = tell("lock", () -> client.getLockClient().lock(bytes("lock"), one));
    var waiting = client.getLockClient().lock(bytes("lock"), two);
    while (client.getKVClient().get(bytes("lock/"), GetOption.builder().isPrefix(true).build()).get().getCount() < 2) Thread.sleep(10);
    tell("unlock", () -> client.getLockClient().unlock(lock.getKey()));
    tell("second lock", () -> waiting);
    var election = client.getElectionClient();
    var leader = tell("campaign", () -> election.campaign(bytes("election"), one, bytes("first"))).getLeader();
    tell("proclaim", () -> election.proclaim(leader, bytes("again")));
    tell("leader", () -> election.leader(bytes("election")));
    tell("resign", () -> election.resign(leader));
    tell("no leader", () -> election.leader(bytes("election")));
    tell("revoke", () -> leases.revoke(one));
    tell("revoke again", () -> leases.revoke(one));
  }

  /**
   * Tests grpc-java alone: compressed requests, a large response through a small window, cancelled calls, and many
   * concurrent calls.
   */
  static void transport(int port) throws Exception {
    ManagedChannel channel = NettyChannelBuilder.forAddress("127.0.0.1", port).usePlaintext().maxInboundMessageSize(1 << 28).flowControlWindow(70_000).build();
    var kv = KVGrpc.newFutureStub(channel);
    ByteString megabyte = ByteString.copyFrom(new byte[1 << 20]);
    for (int i = 0; i < BIG_VALUES; i++)
      kv.withCompression("gzip").put(PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("big" + i)).setValue(megabyte).build()).get();
    RangeRequest big = RangeRequest.newBuilder().setKey(ByteString.copyFromUtf8("big")).setRangeEnd(ByteString.copyFromUtf8("bih")).build();
    for (int i = 0; i < 10; i++) {
      var given = kv.range(big);
      Thread.sleep(5 * i);
      given.cancel(true);
    }
    print("large answer", kv.range(big).get(20, TimeUnit.SECONDS).getKvsList().stream().mapToLong(each -> each.getValue().size()).sum());
    List<ListenableFuture<?>> calls = new ArrayList<>();
    for (int i = 0; i < 1000; i++) calls.add(kv.put(PutRequest.newBuilder().setKey(ByteString.copyFromUtf8("many" + i)).build()));
    for (var call : calls) call.get(20, TimeUnit.SECONDS);
    print("calls at once", calls.size());
    channel.shutdownNow();
  }

  static void users(Client client, int port) throws Exception {
    var auth = client.getAuthClient();
    tell("enable without root", auth::authEnable);
    for (String name : List.of("root", "reader")) {
      tell("user", () -> auth.userAdd(bytes(name), bytes("secret")));
      tell("role", () -> auth.roleAdd(bytes(name)));
      tell("grant", () -> auth.userGrantRole(bytes(name), bytes(name)));
    }
    tell("permission", () -> auth.roleGrantPermission(bytes("reader"), bytes("a"), bytes("b"), Permission.Type.READ));
    tell("role", () -> auth.roleGet(bytes("reader")));
    tell("enable", auth::authEnable);
    tell("without a user", () -> client.getKVClient().get(bytes("a")));
    for (String password : List.of("secret", "guess"))
      try (Client reader = connect(port).user(bytes("reader")).password(bytes(password)).build()) {
        tell("reader gets", () -> reader.getKVClient().get(bytes("a")));
        tell("reader puts", () -> reader.getKVClient().put(bytes("a"), bytes("")));
      }
  }

  static io.etcd.jetcd.ClientBuilder connect(int port) {
    return Client.builder().endpoints("http://127.0.0.1:" + port);
  }

  public static void main(String[] arguments) throws Exception {
    int port = Integer.parseInt(arguments[0]);
    try (Client client = connect(port).build()) {
      keys(client);
      sessions(client);
      transport(port);
      users(client, port);
    }
    System.out.println("all told");
    System.exit(0);
  }
}
