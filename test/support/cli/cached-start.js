// Usage: node --experimental-vm-modules cached-start.js [arguments]
//
// Runs the built program with a bytecode cache. Compiling takes a third of the CPU time of a short
// command, and Node.js 20 has no such cache for ES modules.
import fs from "node:fs";
import { basename, join } from "node:path";
import tls from "node:tls";
import { fileURLToPath, pathToFileURL } from "node:url";
import { cachedDataVersionTag, setFlagsFromString } from "node:v8";
import { SourceTextModule, SyntheticModule } from "node:vm";

const ROOT = join(import.meta.dirname, "../../..");
const MAIN = join(ROOT, "dist/main.js");
/** Worktrees may share `node_modules` by links. */
const CACHE_FOLDER = join(ROOT, "node_modules/.cache/lockstep-bytecode", basename(ROOT));
const BUILD_ID = String(fs.statSync(MAIN).mtimeMs);

/** The modules by URL, or by specifier if Node.js loads them. */
const modules = new Map();
let lastLink = Promise.resolve();

function compile(url) {
  // A module from the cache loses its callback for `import()`, so the call goes through `import.meta`.
  const source = fs
    .readFileSync(new URL(url), "utf8")
    .replaceAll(/(?<![\w$.])import\((?=")/g, "import.meta.load(");
  const options = {
    identifier: url,
    initializeImportMeta(meta) {
      meta.url = url;
      meta.filename = fileURLToPath(url);
      meta.load = async (specifier) => load(specifier, url);
    },
  };
  // The tag changes with V8's version and flags, and the program sets flags while it runs.
  const file = join(CACHE_FOLDER, BUILD_ID, `${basename(url)}-${cachedDataVersionTag()}`);
  if (fs.existsSync(file)) {
    return new SourceTextModule(source, { ...options, cachedData: fs.readFileSync(file) });
  }
  // The cache must be made before the module runs, so it would otherwise hold no function.
  setFlagsFromString("--no-lazy");
  const module = new SourceTextModule(source, options);
  setFlagsFromString("--lazy");
  store(file, module.createCachedData());
  return module;
}

/** Other processes may read or store the same file. A build's first file removes the earlier builds' caches. */
function store(file, data) {
  const isFirst = fs.mkdirSync(join(CACHE_FOLDER, BUILD_ID), { recursive: true }) !== undefined;
  for (const id of isFirst ? fs.readdirSync(CACHE_FOLDER) : []) {
    if (id !== BUILD_ID) fs.rmSync(join(CACHE_FOLDER, id), { recursive: true, force: true });
  }
  fs.writeFileSync(`${file}.${process.pid}`, data);
  fs.renameSync(`${file}.${process.pid}`, file);
}

async function wrap(specifier) {
  const namespace = await import(specifier);
  const names = Object.keys(namespace);
  const module = new SyntheticModule(names, () => {
    for (const name of names) module.setExport(name, namespace[name]);
  });
  return module;
}

async function find(specifier, parentUrl) {
  const isOwn = specifier.startsWith(".");
  const key = isOwn ? new URL(specifier, parentUrl).href : specifier;
  if (!modules.has(key)) modules.set(key, isOwn ? compile(key) : wrap(key));
  return modules.get(key);
}

async function load(specifier, parentUrl) {
  if (!specifier.startsWith(".")) return import(specifier);
  const module = await find(specifier, parentUrl);
  // Two graphs that share a module cannot be linked at the same time.
  lastLink = lastLink.then(async () => link(module));
  await lastLink;
  await module.evaluate();
  return module.namespace;
}

async function link(module) {
  if (module.status !== "unlinked") return;
  await module.link(async (specifier, parent) => find(specifier, parent.identifier));
}

// Some systems default to P-384, which triples the cost of a handshake.
tls.DEFAULT_ECDH_CURVE = "X25519:P-256:P-384";
process.argv[1] = MAIN;
const main = pathToFileURL(MAIN).href;
// The first module warns that the API is experimental. The program's own warnings must stay visible.
// oxlint-disable-next-line typescript/unbound-method -- it is only put back
const { emitWarning } = process;
process.emitWarning = () => {};
modules.set(main, compile(main));
process.emitWarning = emitWarning;
await load("./main.js", main);
