// Stops the process on a Node.js that is too old. The set-up and each program run this first, so it must keep to syntax
// that old releases can parse.
const [major, minor] = process.versions.node.split(".").map(Number);
if (major < 26 || (major === 26 && minor < 15)) {
  console.error(`etcd-ts needs Node.js 26.15 or newer; this is ${process.version}`);
  process.exit(1);
}
