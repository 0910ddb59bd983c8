import { spawn } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { startContainedNode } from "../../cluster/node/contained-node.ts";
import { programPath } from "../real/programs.ts";
import { recordingUrl } from "./playback.ts";
import { type RecordedCluster, record } from "./recorder.ts";
import { RECORDING_NAMES, type RecordingName, SCENARIOS } from "./scenarios.ts";

// `npm run record-pods [-- NAME…]`: records scenarios again on a contained node.
const wanted = process.argv.slice(2);
const names = RECORDING_NAMES.filter((name) => wanted.length === 0 || wanted.includes(name));
if (names.length < new Set(wanted).size) {
  throw new Error(`The scenarios are: ${RECORDING_NAMES.join(", ")}`);
}

/** Each scenario starts five watches, which would overwhelm a small machine all at once. */
const STAGGER_MS = 8_000;

const node = await startContainedNode();
const cluster: RecordedCluster = {
  image: "registry.example/busybox:1",
  spawnKubectl: (args) =>
    spawn(programPath("kubectl"), [
      `--kubeconfig=${node.kubeconfig}`,
      `--cache-dir=${node.folder}/cache`,
      ...args,
    ]),
};

async function recordAndSave(name: RecordingName): Promise<void> {
  await writeFile(recordingUrl(name), await record(cluster, `record-${name}`, SCENARIOS[name]));
  process.stdout.write(`recorded ${name}\n`);
}

try {
  // A drain would disturb the others.
  const others = names.filter((name) => name !== "drain");
  await Promise.all(
    others.map(async (name, index) =>
      sleep(index * STAGGER_MS).then(async () => recordAndSave(name)),
    ),
  );
  if (names.includes("drain")) await recordAndSave("drain");
} finally {
  await node.stop();
}
