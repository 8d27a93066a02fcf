/**
 * The versions of a CustomResourceDefinition. One stored object of a version that the definition lacks fails every
 * list of its kind. It does no I/O.
 */
import { listAt, textAt } from "../../kubernetes/document.ts";
import { customType } from "../../kubernetes/resource-types.ts";
import { DEFINITIONS } from "./resources.ts";
import { documentOf, type StoredObject } from "./stored-object.ts";

/** Returns none if the definition cannot be read. */
export function versionsOf(definition: StoredObject): string[] {
  return listAt(documentOf(definition), "spec", "versions").map((each) => textAt(each, "name"));
}

export function versionOf(object: StoredObject): string {
  return textAt(documentOf(object), "apiVersion").split("/").at(-1)!;
}

/** True if the wanted object is a definition that lacks a version in which the live one may have stored objects. */
export function dropsVersion(wanted: StoredObject, live: StoredObject | undefined): boolean {
  if (wanted.path?.resource !== DEFINITIONS || live === undefined || !wanted.isReadable) return false;
  const versions = versionsOf(wanted);
  return listAt(documentOf(live), "status", "storedVersions").some((each) => !versions.includes(each as string));
}

/** Returns the prefix of the keys of a definition's objects. */
export function objectsPrefixOf({ path }: StoredObject): string {
  return `${path!.root}${customType(path!.name).path}/`;
}
