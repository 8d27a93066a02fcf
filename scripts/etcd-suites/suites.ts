/** The test suites of etcd and Kubernetes that `npm run test:etcd` runs, and how their programs are compiled. */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import {
  goEnvironment,
  goModuleDirectory,
  KUBERNETES_BUILD_FLAGS,
  REFERENCE_FOLDER,
} from "../../test/real/programs.ts";
import { repository } from "../../test/support/repository.ts";

export interface Suite {
  /** The folder of tools/ that pins the versions. */
  readonly module: string;
  readonly packages: readonly string[];
  readonly buildFlags: readonly string[];
  /** Groups of test/real/programs.ts that its tests run. */
  readonly programs: readonly string[];
  /** A file of this repository that replaces one in a Go module. */
  readonly substitute?: { readonly module: string; readonly path: string; readonly by: string };
  /** A folder of this repository that is copied into the module, where it is the package "./NAME". */
  readonly ownPackage?: string;
  /** Tests that cannot run against a program that is not written in Go, with the reason. */
  readonly leftOut?: Readonly<Record<string, string>>;
  /** Tests that depend on global state, with an earlier test that sets it in the same process. */
  readonly prerequisites?: Readonly<Record<string, string>>;
}

const ETCD = { module: "tools/etcd", buildFlags: ["-tags=e2e", "-ldflags=-s -w"] };

export const SUITES: Readonly<Record<string, Suite>> = {
  common: {
    ...ETCD,
    packages: ["go.etcd.io/etcd/tests/v3/common"],
    programs: ["etcd"],
    leftOut: { TestAuthority: "it reads the debug log of Go's HTTP/2 server" },
  },
  e2e: { ...ETCD, packages: ["go.etcd.io/etcd/tests/v3/e2e"], programs: ["etcd", "etcd-3.6"] },
  storage: {
    module: "tools/kubernetes",
    packages: ["etcd3", "storagebackend/factory", "cacher", "cacher/delegator"].map(
      (name) => `k8s.io/apiserver/pkg/storage/${name}`,
    ),
    buildFlags: KUBERNETES_BUILD_FLAGS,
    programs: [],
    // This test starts no server, and relies on an earlier test to have detected support for watch progress.
    prerequisites: { TestWatchListIsSynchronisedWhenNoEventsFromStoreReceived: "TestCacherDontAcceptRequestsStopped" },
    substitute: {
      module: "k8s.io/apiserver",
      path: "pkg/storage/etcd3/testserver/test_server.go",
      by: "test/real/go/apiserver-storage/testserver.go",
    },
  },
};

/** The path of a package's test program. Compiles it unless its pins, flags and sources are unchanged. */
export function testProgram(suite: Suite, goPackage: string): string {
  const files = [join(suite.module, "go.mod"), ...(suite.substitute === undefined ? [] : [suite.substitute.by])];
  const { ownPackage } = suite;
  if (ownPackage !== undefined)
    files.push(...readdirSync(join(repository, ownPackage)).map((name) => join(ownPackage, name)));
  const inputs = [...files.map((file) => readFileSync(join(repository, file), "utf8")), ...suite.buildFlags];
  const digest = createHash("sha256").update(inputs.join("\n")).digest("hex").slice(0, 12);
  const path = join(REFERENCE_FOLDER, "suites", `${basename(goPackage)}-${digest}.test`);
  if (existsSync(path)) return path;
  console.log(`compiling the tests of ${goPackage}`);
  mkdirSync(dirname(path), { recursive: true });
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-suite-build-"));
  try {
    compile(suite, goPackage, { folder, output: `${path}.partial` });
    renameSync(`${path}.partial`, path);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
  return path;
}

/**
 * Compiles in a copy of the module, to which Go adds the test-only dependencies at the versions that the pins imply.
 */
function compile(suite: Suite, goPackage: string, { folder, output }: { folder: string; output: string }): void {
  const env = goEnvironment(suite.module);
  const go = (...args: string[]): void => void execFileSync("go", args, { cwd: folder, env, stdio: "inherit" });
  for (const name of ["go.mod", "go.sum"]) cpSync(join(repository, suite.module, name), join(folder, name));
  if (suite.ownPackage !== undefined)
    cpSync(join(repository, suite.ownPackage), join(folder, basename(suite.ownPackage)), { recursive: true });
  if (suite.substitute !== undefined) {
    // Go's -overlay does not apply to its module cache.
    const { module, path, by } = suite.substitute;
    copyWritable(goModuleDirectory(module, suite.module), join(folder, "patched"));
    cpSync(join(repository, by), join(folder, "patched", path));
    go("mod", "edit", `-replace=${module}=./patched`);
  }
  go("test", "-c", "-mod=mod", "-vet=off", ...suite.buildFlags, "-o", output, goPackage);
}

/** Go's module cache is read-only. */
export function copyWritable(from: string, to: string): void {
  execFileSync("cp", ["-R", from, to]);
  execFileSync("chmod", ["-R", "u+w", to]);
}
