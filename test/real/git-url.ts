/** A git URL for a working tree, including its uncommitted changes. */
import { execFileSync } from "node:child_process";
import { pathToFileURL } from "node:url";

/** Commits the files of `tree` to a new bare repository at `gitDir`. */
export function gitUrlOf(tree: string, gitDir: string): string {
  const settings = ["user.name=test", "user.email=test@example.com", "commit.gpgsign=false"].flatMap((each) => [
    "-c",
    each,
  ]);
  execFileSync("git", ["init", "--quiet", "--bare", gitDir]);
  for (const args of [
    ["add", "--all"],
    ["commit", "--quiet", "--message=test"],
  ])
    execFileSync("git", [...settings, `--git-dir=${gitDir}`, `--work-tree=${tree}`, ...args], { cwd: tree });
  return `git+${pathToFileURL(gitDir).href}`;
}
