import { readdirSync, readFileSync } from "node:fs";
import { join, relative, sep } from "node:path";
import { defineConfig, type Plugin } from "rolldown";

const ROOT = import.meta.dirname;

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

// Node spends most of an unbundled start on resolving and reading more than a thousand small files.
export default defineConfig({
  input: {
    main: "src/bin.ts",
    worker: "src/worker.ts",
    "script-worker": "src/adapters/scripts/script-worker.ts",
  },
  platform: "node",
  external: [
    // Very large, and loaded only for a kubeconfig with an `auth-provider`.
    "@kubernetes/client-node",
    // It starts its threads from its own files.
    "tinypool",
  ],
  plugins: [sourceUrls, undiciDispatchers, licenses],
  output: {
    dir: "dist",
    cleanDir: true,
    comments: false,
    // V8 keeps all source text in memory, at twice the size unless it is ASCII. Lines and the names of functions and
    // classes stay, for stack traces.
    minify: {
      compress: false,
      mangle: { keepNames: true },
      codegen: { removeWhitespace: false, asciiOnly: true },
    },
  },
});
