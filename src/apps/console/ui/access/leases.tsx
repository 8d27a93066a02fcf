/** Lists leases with their keys, and has the controls to grant, renew and revoke them. */
import { Plus, Timer, TimerReset, Trash } from "lucide-preact";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import type { Lease } from "../../protocol.ts";
import { Button, Dialog, DialogButton, SearchBox } from "../components/controls.tsx";
import { TtlField, ttlSecondsOf } from "../components/fields.tsx";
import { CapNote, Card, KeyLink, Meter, Notice, Table } from "../components/layout.tsx";
import { Empty, Loaded } from "../components/states.tsx";
import { toast } from "../components/toast.tsx";
import { counted, durationText, numberText } from "../format.ts";
import { useRead, useSession, useWrite } from "../state/calls.ts";
import { navigate, route } from "../state/route.ts";
import { useStore } from "../state/store.ts";

export function LeaseCard(): VNode {
  const { lease = "" } = useStore(route).query;
  const isLive = useSession().kind === "cluster";
  const { allowWrites } = useSession();
  const renew = useWrite("renewLease", (seconds) => toast(`Renewed for ${durationText(seconds)}`));
  const load = useRead("leases", { query: lease });
  return (
    <Card
      title="Leases"
      note={load.data && numberText(load.data.total)}
      actions={
        <>
          <SearchBox label="Filter by lease ID" value={lease} onChange={(text) => navigate({ lease: text })} />
          {allowWrites && (
            <DialogButton icon={Plus} dialog={(close) => <GrantDialog onClose={close} />}>
              New lease
            </DialogButton>
          )}
        </>
      }
    >
      {renew.problem && <Notice tone="bad">The renewal failed: {renew.problem.message}</Notice>}
      <Loaded load={load}>
        {(leases) =>
          leases.total === 0 ? (
            <Empty icon={Timer} title={lease === "" ? "No leases" : "No lease matches"} />
          ) : (
            <>
              <Table
                rows={leases.items}
                rowKey={({ id }) => id}
                columns={[
                  { title: "ID", cell: ({ id }) => <code>{id}</code> },
                  { title: "Keys", kind: "wide", cell: (each) => <LeaseKeys {...each} /> },
                  isLive && {
                    title: "Time left",
                    cell: ({ detail }) =>
                      detail && (
                        <span class="row">
                          <Meter fraction={detail.ttlSeconds! / detail.grantedTtlSeconds} />
                          {durationText(detail.ttlSeconds!)}
                        </span>
                      ),
                  },
                  {
                    title: "Granted",
                    kind: "number",
                    cell: ({ detail }) => detail && durationText(detail.grantedTtlSeconds),
                  },
                  allowWrites && {
                    title: "Actions",
                    cell: (each) =>
                      each.detail && (
                        <div class="row actions">
                          <Button
                            icon={TimerReset}
                            label={`Renew ${each.id}`}
                            onClick={() => renew.run({ id: each.id })}
                          />
                          <DialogButton
                            icon={Trash}
                            label={`Revoke ${each.id}`}
                            dialog={(close) => <RevokeDialog id={each.id} onClose={close} />}
                          />
                        </div>
                      ),
                  },
                ]}
              />
              <CapNote of={leases} />
            </>
          )
        }
      </Loaded>
    </Card>
  );
}

function LeaseKeys({ detail }: Lease): VNode {
  if (!detail?.keys.total)
    return <span class="muted">{detail ? "No keys" : "Expired, or not readable by this user"}</span>;
  const { keys } = detail;
  const links = (
    <div class="lines">
      {keys.items.map((key) => (
        <KeyLink key={key} name={key} />
      ))}
    </div>
  );
  return keys.total <= 3 ? (
    links
  ) : (
    <details>
      <summary>{counted(keys.total, "key")}</summary>
      {links}
      <CapNote of={keys} />
    </details>
  );
}

function GrantDialog({ onClose }: { onClose: () => void }): VNode {
  const [ttl, setTtl] = useState("");
  const ttlSeconds = ttlSecondsOf(ttl) ?? 0;
  const grant = useWrite("grantLease", (id) => {
    onClose();
    toast("Lease granted");
    navigate({ lease: id });
  });
  const confirm = (
    <Button kind="primary" disabled={ttlSeconds === 0 || grant.isBusy} onClick={() => grant.run({ ttlSeconds })}>
      Grant lease
    </Button>
  );
  return (
    <Dialog title="New lease" problem={grant.problem} action={confirm} onClose={onClose}>
      <TtlField autofocus placeholder="60, 15m or 7d" value={ttl} onChange={setTtl} />
      <p class="muted">The lease and its keys expire after this time, unless it is renewed.</p>
    </Dialog>
  );
}

function RevokeDialog({ id, onClose }: { id: string; onClose: () => void }): VNode {
  // The list may be old, and the lease have other keys by now.
  const load = useRead("leases", { query: id });
  const lease = load.data?.items.find((each) => each.id === id);
  const count = lease?.detail?.keys.total ?? 0;
  const revoke = useWrite("revokeLease", () => {
    onClose();
    toast("Lease revoked");
  });
  const confirm = (
    <Button kind="danger" disabled={!lease || revoke.isBusy} onClick={() => revoke.run({ id, count })}>
      Revoke lease
    </Button>
  );
  return (
    <Dialog title={`Revoke lease ${id}?`} problem={revoke.problem} action={confirm} onClose={onClose}>
      <Loaded load={load}>
        {() =>
          lease === undefined ? (
            <p>This lease no longer exists.</p>
          ) : (
            <>
              <p>
                This deletes <strong>{counted(count, "key")}</strong>. A client that holds a lock with this lease loses
                it.
              </p>
              {count > 0 && <LeaseKeys {...lease} />}
            </>
          )
        }
      </Loaded>
    </Dialog>
  );
}
