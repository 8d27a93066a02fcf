/** Semantic versions as etcd writes them. Cluster and storage versions keep only major and minor ("3.7.0"). */

/** One version; compare with {@link compareVersions}, print with {@link versionText}. */
export interface Version {
  readonly major: number;
  readonly minor: number;
  readonly patch: number;
  /** The pre-release and build metadata, such as "-rc.1+git". Empty for a release. */
  readonly suffix: string;
}

const VERSION = /^(\d+)\.(\d+)\.(\d+)((?:-(?:[\da-z-]+(?:\.[\da-z-]+)*)?)?(?:\+(?:[\da-z-]+(?:\.[\da-z-]+)*)?)?)$/i;

/** Creates the version `major.minor.patch`. */
export function version(major: number, minor: number, patch = 0): Version {
  return { major, minor, patch, suffix: "" };
}

/** Parses `1.2.3-rc.1+meta`; undefined when the text is anything else. */
export function parseVersion(text: string): Version | undefined {
  const match = VERSION.exec(text);
  const [major, minor, patch] = [Number(match?.[1]), Number(match?.[2]), Number(match?.[3])];
  return [major, minor, patch].every(Number.isSafeInteger) ? { major, minor, patch, suffix: match![4]! } : undefined;
}

export function versionText(v: Version): string {
  return `${v.major}.${v.minor}.${v.patch}${v.suffix}`;
}

/** Formats a version as `major.minor`, the form in which cluster and storage versions are shown. */
export function minorVersionText(v: Version): string {
  return `${v.major}.${v.minor}`;
}

/** Drops the patch number and the suffix. Cluster and storage versions have this form. */
export function minorVersion(v: Version): Version {
  return version(v.major, v.minor);
}

/** Returns a negative number, 0 or a positive number. The suffix is ignored: no decision depends on it. */
export function compareVersions(a: Version, b: Version): number {
  return a.major - b.major || a.minor - b.minor || a.patch - b.patch;
}

export function versionLessThan(a: Version, b: Version): boolean {
  return compareVersions(a, b) < 0;
}

export function versionsEqual(a: Version, b: Version): boolean {
  return compareVersions(a, b) === 0;
}
