/** The frame around the views: navigation, connection status and banners. */
import {
  Activity,
  Archive,
  Gauge,
  KeyRound,
  LayoutDashboard,
  Lock,
  Moon,
  Pencil,
  RefreshCw,
  ShieldCheck,
  Sun,
  Users,
} from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { terminalText } from "../../../base/text/terminal-text.ts";
import type { Overview, Problem } from "../protocol.ts";
import { AccessView } from "./access/access-view.tsx";
import { ActivityView } from "./activity/activity-view.tsx";
import { BackupsView } from "./backups/backups-view.tsx";
import { ClientsView } from "./clients/clients-view.tsx";
import { Button } from "./components/controls.tsx";
import { Badge, Notice } from "./components/layout.tsx";
import { Loaded } from "./components/states.tsx";
import { Toast } from "./components/toast.tsx";
import { KeysView } from "./keys/keys-view.tsx";
import { OverviewView, SOURCE_NAMES, verdictOf } from "./overview/overview-view.tsx";
import { useStaleAge } from "./overview/staleness.ts";
import { SpaceView } from "./space/space-view.tsx";
import { refresh, SessionContext, useRead, useSession } from "./state/calls.ts";
import { hasUnsavedChanges, href, route } from "./state/route.ts";
import { useStore } from "./state/store.ts";
import { theme, toggleTheme } from "./state/theme.ts";

const POLL_MS = 2000;
const VIEWS = [
  { name: "overview", title: "Overview", Icon: Gauge, View: OverviewView },
  { name: "keys", title: "Keys", Icon: KeyRound, View: KeysView },
  { name: "space", title: "Space", Icon: LayoutDashboard, View: SpaceView },
  { name: "activity", title: "Activity", Icon: Activity, View: ActivityView },
  { name: "clients", title: "Clients", Icon: Users, View: ClientsView },
  { name: "backups", title: "Backups", Icon: Archive, View: BackupsView },
  { name: "access", title: "Access", Icon: ShieldCheck, View: AccessView },
] as const;

export function App(): VNode {
  const session = useRead("session", {}, { pollMs: POLL_MS });
  // A restart of the console invalidates the token. That must not take an editor off the page.
  const shown = useRef(session.data);
  if (session.data !== undefined || !hasUnsavedChanges()) shown.current = session.data;
  return (
    <Loaded load={{ ...session, data: shown.current }}>
      {(data) => (
        <SessionContext.Provider value={data}>
          <Frame problem={session.problem} />
        </SessionContext.Provider>
      )}
    </Loaded>
  );
}

function Frame({ problem }: { problem: Problem | undefined }): VNode {
  const session = useSession();
  const { view } = useStore(route);
  const { name, title, View } = VIEWS.find((each) => each.name === view) ?? VIEWS[0];
  const overview = useRead("overview", session.kind === "cluster" ? {} : undefined, { pollMs: POLL_MS });
  const staleAge = useStaleAge(overview.data);
  const verdict = problem
    ? ({ tone: "bad", text: "Disconnected" } as const)
    : overview.data && verdictOf(overview.data, staleAge);
  const isDark = useStore(theme) === "dark";
  useEffect(() => {
    document.title = `${title} · etcd console`;
  }, [title]);
  return (
    <div class="frame">
      <Sidebar current={name} />
      <header class="topbar">
        <h1>{title}</h1>
        {session.isDemo && <Badge tone="info">Sample data and traffic</Badge>}
        {session.allowWrites ? (
          <Badge tone="warn">
            <Pencil size={12} />
            Writes allowed
          </Badge>
        ) : (
          <Badge>
            <Lock size={12} />
            {session.isStandby ? "Read-only standby" : "Read-only"}
          </Badge>
        )}
        {verdict && (
          <Badge tone={verdict.tone}>
            <span class="dot" />
            {verdict.text}
          </Badge>
        )}
        <Button icon={RefreshCw} label="Refresh" onClick={refresh} />
        <Button icon={isDark ? Sun : Moon} label={isDark ? "Light theme" : "Dark theme"} onClick={toggleTheme} />
      </header>
      <main>
        <Banner state={problem ? "disconnected" : overview.data?.availability} />
        {session.warnings.map((warning) => (
          <Notice key={warning} tone="warn">
            {terminalText(warning)}
          </Notice>
        ))}
        <View overview={overview} staleAge={staleAge} />
        <Toast />
      </main>
    </div>
  );
}

function Sidebar({ current }: { current: string }): VNode {
  const { kind, label } = useSession();
  return (
    <aside class="sidebar">
      <div class="brand">
        <img src="/icon.svg" alt="" width={26} height={26} />
        etcd console
      </div>
      <nav aria-label="Views">
        {VIEWS.map(({ name, title, Icon }) => (
          <a key={name} href={href(name)} aria-current={name === current ? "page" : undefined}>
            <Icon size={17} />
            {title}
          </a>
        ))}
      </nav>
      <div class="source">
        <strong>{SOURCE_NAMES[kind]}</strong>
        {label.split(", ").map((part) => (
          <span key={part}>{terminalText(part)}</span>
        ))}
        <a href="/licenses.txt">Licenses</a>
      </div>
    </aside>
  );
}

const BANNERS = {
  disconnected: [
    "Disconnected.",
    "The console process does not respond, so this page may be out of date. Reconnecting…",
  ],
  unreachable: ["No member responds.", "This page may be out of date. Reconnecting…"],
  starting: ["No member serves yet.", "The overview shows what the members are doing."],
  "no-quorum": [
    "No quorum.",
    "Writes fail until a majority elects a leader. Keys come from one member and may be stale.",
  ],
};

function Banner({ state }: { state: Overview["availability"] | "disconnected" | undefined }): VNode | null {
  if (state === undefined || state === "available") return null;
  const [title, text] = BANNERS[state];
  return (
    <Notice tone={state === "starting" ? "warn" : "bad"}>
      <strong>{title}</strong> {text}
    </Notice>
  );
}
