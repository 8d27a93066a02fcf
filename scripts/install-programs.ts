/**
 * Installs the real programs of test/real/programs.ts, unless they are up to date. Exits with 1 if a group failed.
 *
 *     npm run setup:real -- [GROUP...]
 *
 * Without a name, it installs the set "default": all that the gate needs.
 */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import {
  exposePrograms,
  findProgram,
  type GoPrograms,
  GROUP_SETS,
  goEnvironment,
  goModuleDirectory,
  type Packages,
  PROGRAMS,
  type ProgramGroup,
  REFERENCE_FOLDER,
  type SystemPrograms,
} from "../test/real/programs.ts";
import { repository } from "../test/support/repository.ts";

const run = (program: string, ...args: string[]): Promise<void> => runWith(process.env, program, ...args);

async function runWith(variables: NodeJS.ProcessEnv, program: string, ...args: string[]): Promise<void> {
  if (!program.includes("/") && findProgram(program) === undefined) throw new Error(`${program} is not in the PATH`);
  const env = { ...variables, DEBIAN_FRONTEND: "noninteractive" };
  await promisify(execFile)(program, args, { cwd: repository, env, maxBuffer: 2 ** 26 });
}

/** A stamp file holds the digest of the pins and sources from which something was last installed. */
const digest = (inputs: readonly string[]): string => createHash("sha256").update(inputs.join("\n")).digest("hex");
const isCurrent = (stamp: string, inputs: readonly string[]): boolean =>
  existsSync(stamp) && readFileSync(stamp, "utf8") === digest(inputs);

/** Go builds files from outside a module with that module's dependencies if they are listed one by one. */
function goFiles(folder: string): string[] {
  return readdirSync(join(repository, folder))
    .filter((name) => name.endsWith(".go"))
    .map((name) => join(repository, folder, name));
}

async function buildGoPrograms({ module, programs, flags = [] }: GoPrograms): Promise<void> {
  mkdirSync(REFERENCE_FOLDER, { recursive: true });
  for (const [name, source] of Object.entries(programs)) {
    const [path, stamp] = [resolve(REFERENCE_FOLDER, name), join(REFERENCE_FOLDER, `.${name}.stamp`)];
    const files = source.startsWith("./") ? goFiles(source) : [];
    const sources = [join(repository, module, "go.mod"), ...files].map((file) => readFileSync(file, "utf8"));
    const inputs = [...sources, ...flags];
    const isUserSupplied = process.env["ETCD_TS_REFERENCE"] !== undefined && !existsSync(stamp);
    if (existsSync(path) && (isUserSupplied || isCurrent(stamp, inputs))) continue;
    console.error(`building ${name}`);
    const targets = files.length > 0 ? files : [source];
    // With fewer collections the compiler needs more memory and less CPU.
    await runWith(
      { GOGC: "400", ...goEnvironment(module) },
      "go",
      "build",
      "-C",
      module,
      ...flags,
      "-o",
      path,
      ...targets,
    );
    writeFileSync(stamp, digest(inputs));
  }
}

async function installSystemPrograms({ programs }: SystemPrograms): Promise<void> {
  const missing = (): string[] => Object.keys(programs).filter((name) => findProgram(name) === undefined);
  const packages = [...new Set(missing().map((name) => programs[name]!))];
  if (packages.length === 0) return;
  const args = ["install", "--yes", "--no-install-recommends", ...packages];
  if (process.getuid?.() !== 0) throw new Error(`run as root: apt-get ${args.join(" ")}`);
  console.error(`installing ${packages.join(" ")}`);
  await run("apt-get", "update");
  await run("apt-get", ...args);
  if (missing().length > 0) throw new Error(`still not in the PATH: ${missing().join(", ")}`);
}

async function unpackDebianPackages(folder: string, packages: readonly string[]): Promise<void> {
  mkdirSync(folder, { recursive: true });
  const download = (): Promise<void> => run("env", `--chdir=${folder}`, "apt-get", "download", ...packages);
  await download().catch(() => run("apt-get", "update").then(download));
  for (const name of readdirSync(folder).filter((each) => each.endsWith(".deb"))) {
    await run("dpkg", "--extract", join(folder, name), folder);
    rmSync(join(folder, name));
  }
}

async function installPackages({ from, folder, packages }: Packages): Promise<void> {
  const stamp = join(folder, ".stamp");
  if (isCurrent(stamp, packages)) return;
  console.error(`installing ${packages.join(" ")}`);
  if (from === "npm") {
    await run("npm", "install", "--no-audit", "--no-fund", "--loglevel=error", "--prefix", folder, ...packages);
  } else if (from === "pypi") {
    await run("python3", "-m", "venv", folder);
    await run(join(folder, "bin/pip"), "install", ...packages);
  } else if (from === "debian-files") {
    await unpackDebianPackages(folder, packages);
  } else {
    const verb = existsSync(join(folder, "conda-meta")) ? "install" : "create";
    await run("micromamba", verb, "--yes", "--prefix", folder, "--channel", from, ...packages);
  }
  writeFileSync(stamp, digest(packages));
}

async function install(group: ProgramGroup): Promise<void> {
  if (group.from === "go") await buildGoPrograms(group);
  else if (group.from === "go-source") for (const path of group.paths) goModuleDirectory(path, group.module);
  else if (group.from === "debian") await installSystemPrograms(group);
  else await installPackages(group);
}

async function installInTurn(names: readonly string[]): Promise<void> {
  for (const name of names) {
    await install(PROGRAMS[name]!).catch((error: Error) => {
      console.error(`cannot install ${name}: ${error.message}`);
      process.exitCode = 1;
    });
  }
}

const isCompiled = (name: string): boolean => PROGRAMS[name]!.from === "go";
const names = process.argv.length > 2 ? process.argv.slice(2) : ["default"];
const wanted = [...new Set(names.flatMap((name) => GROUP_SETS.get(name) ?? name))];
const unknown = wanted.find((name) => !Object.hasOwn(PROGRAMS, name));
if (unknown !== undefined) {
  console.error(`unknown group "${unknown}"; the groups are ${Object.keys(PROGRAMS).join(", ")}`);
  process.exit(2);
}
exposePrograms();
// Downloads overlap with the Go compiler.
await Promise.all([wanted.filter(isCompiled), wanted.filter((name) => !isCompiled(name))].map(installInTurn));
