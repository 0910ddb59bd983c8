import { execFileSync } from "node:child_process";
import { mkdtempDisposable } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { lockstep } from "../support/cli/run-lockstep.ts";

/** Reports each call that sets V8's flags, and which of Node's modules were loaded after the first. */
const OBSERVER = `
  const v8 = process.getBuiltinModule("v8");
  const { setFlagsFromString } = v8;
  let loadedCount;
  v8.setFlagsFromString = (flags) => {
    process._rawDebug("flags:", flags);
    loadedCount ??= process.moduleLoadList.length;
    setFlagsFromString(flags);
  };
  process.on("exit", () => process._rawDebug(process.moduleLoadList.slice(loadedCount).join("\\n")));`;
const OBSERVED = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(OBSERVER)}` };

/** Without a configuration file, each command ends as soon as the program is loaded. */
async function readStderr(command: string, env: Record<string, string>): Promise<string> {
  await using folder = await mkdtempDisposable(join(tmpdir(), "lockstep-empty-"));
  return (await lockstep([command, "--config", "missing.yaml"], { folder: folder.path, env }))
    .stderr;
}

function listFlags(stderr: string): string[][] {
  return [...stderr.matchAll(/^flags: (.*)/gm)].map(([, flags = ""]) => flags.split(" "));
}

describe("the start of the built program", () => {
  test("loads Node's modules while their precompiled code is still valid", async () => {
    const stderr = await readStderr("status", OBSERVED);

    expect(listFlags(stderr)).toHaveLength(1);
    expect(stderr.match(/^NativeModule (?!internal\/).*/gm)).toBeNull();
  });

  test("gives an agent V8's defaults back for the flags that suit only a short run", async () => {
    const [, agentFlags = []] = listFlags(await readStderr("run", OBSERVED));
    const options = execFileSync(process.execPath, ["--v8-options"], { encoding: "utf8" });
    const defaults = [...options.matchAll(/default: (\S+)/g)].map(([, flag]) => flag);

    expect(agentFlags.filter((flag) => !defaults.includes(flag))).toEqual(["--always-sparkplug"]);
  });

  test("lets an agent use the compile cache that another command has filled, as in the image", async () => {
    await using cache = await mkdtempDisposable(join(tmpdir(), "lockstep-cache-"));
    const env = { NODE_COMPILE_CACHE: cache.path, NODE_DEBUG_NATIVE: "COMPILE_CACHE" };
    await readStderr("status", env);

    expect(await readStderr("run", env)).toMatch(/dist\/program\.js was accepted/);
  });
});
