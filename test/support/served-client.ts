/** An in-process member and a client, shared by the tests of a file. Both are closed after the last test. */
import { after } from "node:test";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { type Etcd, startEtcd } from "../../src/start/index.ts";

export async function servedClient(): Promise<{ readonly etcd: Etcd; readonly client: EtcdClient }> {
  const etcd = await startEtcd();
  const client = new EtcdClient({ endpoints: etcd.clientUrl });
  after(async () => {
    await client.close();
    await etcd.close();
  });
  return { etcd, client };
}
