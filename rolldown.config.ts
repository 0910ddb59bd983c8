import { readdirSync, readFileSync } from "node:fs";
import { join, relative, sep } from "node:path";
import { type ChunkingContext, defineConfig, type Plugin } from "rolldown";
import { findReachable } from "./src/core/model/base/collections.ts";

const ROOT = import.meta.dirname;

const ENTRIES = {
  main: "src/bin.ts",
  worker: "src/worker.ts",
  "script-worker": "src/adapters/scripts/script-worker.ts",
};

/** Lets a bundled module find data files relative to its source file, as it does in the tests. */
const sourceUrls: Plugin = {
  name: "source-urls",
  transform: {
    filter: { code: "import.meta.url" },
    handler(code, id) {
      const path = relative(ROOT, id).replaceAll(sep, "/");
      if (!/^(simulator\/)?src\//.test(path)) return undefined;
      return code.replaceAll("import.meta.url", `new URL("../${path}", import.meta.url).href`);
    },
  },
};

/**
 * Replaces undici's entry point, which also loads `fetch`, WebSockets, caches and mocks. An import of anything else
 * fails the build.
 */
const undiciDispatchers: Plugin = {
  name: "undici-dispatchers",
  load: {
    filter: { id: /[\\/]node_modules[\\/]undici[\\/]index\.js$/ },
    handler: () => `
      import request from "./lib/api/api-request.js";
      import connect from "./lib/api/api-connect.js";
      import Dispatcher from "./lib/dispatcher/dispatcher.js";
      Object.assign(Dispatcher.prototype, { request, connect });
      export { default as Agent } from "./lib/dispatcher/agent.js";
      export { default as Pool } from "./lib/dispatcher/pool.js";
      export { default as ProxyAgent } from "./lib/dispatcher/proxy-agent.js";`,
  },
};

/**
 * An import of one of Node's own modules reads all of its exports, and so loads what Node would load lazily. For
 * `node:http`, that is Node's copy of undici.
 */
const lazyBuiltins: Plugin = {
  name: "lazy-builtins",
  resolveId: {
    // The bundler's own helpers import `node:module`, and must not depend on a module that needs them.
    filter: { id: /^node:(?!module$)/ },
    handler: (id) => `\0${id}.cjs`,
  },
  load: {
    filter: { id: /^\0node:/ },
    handler: (id) => `module.exports = process.getBuiltinModule("${id.slice(1, -".cjs".length)}");`,
  },
};

/** Collects the licences of the bundled libraries. */
const licenses: Plugin = {
  name: "licenses",
  generateBundle() {
    const folders = [...this.getModuleIds()].flatMap(
      (id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id.replaceAll(sep, "/")) ?? [],
    );
    const source = [...new Set(folders)].toSorted().map(licenseOf).join("\n\n");
    this.emitFile({ type: "asset", fileName: "THIRD-PARTY-LICENSES.txt", source });
  },
};

function licenseOf(folder: string): string {
  const texts = readdirSync(folder)
    .filter((name) => /^(licen[cs]e|notice)/i.test(name))
    .map((name) => readFileSync(join(folder, name), "utf8"));
  const manifest = readFileSync(join(folder, "package.json"), "utf8");
  const heading = JSON.stringify(JSON.parse(manifest), ["name", "version", "license"]);
  return [heading, ...texts].join("\n\n");
}

/** The modules with which a process or a thread starts. `program` follows `main` for every command. */
const STARTS = Object.entries({ ...ENTRIES, program: "src/main.ts" }).map(([name, path]) => ({
  name,
  id: join(ROOT, path),
}));

const importsByStart = new Map<string, ReadonlySet<string>>();

/**
 * Puts the modules that the same starts import into one file. By default, they would be split further by
 * the commands that use them, into hundreds of files that every start loads.
 */
function chunkNameOf(id: string, context: ChunkingContext): string | undefined {
  function listImports(start: string): ReadonlySet<string> {
    return findReachable([start], (each) => context.getModuleInfo(each)?.importedIds ?? []);
  }
  if (STARTS.some((start) => start.id === id)) return undefined;
  const starts = STARTS.filter((start) =>
    importsByStart.getOrInsertComputed(start.id, listImports).has(id),
  );
  return starts.length === 0 ? undefined : starts.map(({ name }) => name).join("-");
}

// Node spends most of an unbundled start on resolving and reading more than a thousand small files.
export default defineConfig({
  input: ENTRIES,
  platform: "node",
  preserveEntrySignatures: "allow-extension",
  external: [
    // Very large, and loaded only for a kubeconfig with an `auth-provider`.
    "@kubernetes/client-node",
    // It starts its threads from its own files.
    "tinypool",
  ],
  plugins: [sourceUrls, undiciDispatchers, lazyBuiltins, licenses],
  output: {
    dir: "dist",
    cleanDir: true,
    comments: false,
    // Without a hash in its name, a file replaces its earlier version in the compile cache.
    chunkFileNames: "[name].js",
    codeSplitting: {
      includeDependenciesRecursively: false,
      groups: [{ name: chunkNameOf, debugName: "starts" }],
    },
    // V8 keeps all source text in memory, at twice the size unless it is ASCII. Lines and the names of functions and
    // classes stay, for stack traces.
    minify: {
      compress: false,
      mangle: { keepNames: true },
      codegen: { removeWhitespace: false, asciiOnly: true },
    },
  },
});
