/** Tells how to carry out a plan that a read-only console can only show. */
import type { VNode } from "preact";
import { reading } from "../../../../base/text/printed-command.ts";
import { Command } from "../components/controls.tsx";
import { Notice } from "../components/layout.tsx";
import { useSession } from "../state/calls.ts";

/** `purpose` completes "To ...". */
export function PreviewNotice({ purpose }: { purpose: string }): VNode {
  const { isDev, isStandby, label, backupUrl } = useSession();
  if (!isDev)
    return (
      <Notice>
        This is a preview. To {purpose}, start the console {isStandby && "on this standby's source, "}with{" "}
        <code>--allow-writes</code>.
      </Notice>
    );
  const endpoints = label.replaceAll(", ", ",");
  return (
    <Notice>
      This is a preview. To {purpose}, leave <code>etcd dev</code> running and open a second console:
      <Command words={reading`etcdctl console --endpoints=${endpoints} --backup-url=${backupUrl!} --allow-writes`} />
    </Notice>
  );
}
