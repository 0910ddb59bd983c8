import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { judgeRecording } from "./judge/judge.ts";
import { play } from "./play/play.ts";
import { RECORDING_FILES } from "./recording.ts";

const USAGE = `Usage: npm run soak:agent -- [--minutes 60] [--seed 1] [--children 50] [--pace 1] [--program dist/main.js] [--keep]
       npm run soak:agent -- --judge <recording>`;

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

function refuse(reason: string): never {
  process.stderr.write(`${reason}\n${USAGE}\n`);
  process.exit(2);
}

function readOptions() {
  try {
    return parseArgs({
      options: {
        minutes: { type: "string", default: "60" },
        seed: { type: "string", default: "1" },
        children: { type: "string", default: "50" },
        pace: { type: "string", default: "1" },
        program: { type: "string", default: join(import.meta.dirname, "../../dist/main.js") },
        keep: { type: "boolean", default: false },
        judge: { type: "string" },
      },
    }).values;
  } catch (error) {
    return refuse(error instanceof Error ? error.message : String(error));
  }
}

async function judge(folder: string): Promise<boolean> {
  if (!existsSync(join(folder, RECORDING_FILES.journal))) refuse(`${folder} is not a recording.`);
  const { text, isClean } = await judgeRecording(folder);
  print(text);
  return isClean;
}

async function playAndJudge(options: ReturnType<typeof readOptions>): Promise<boolean> {
  const [minutes, seed] = [Number(options.minutes), Number(options.seed)];
  const program = resolve(options.program);
  if (!(minutes >= 1 && minutes <= 1440)) refuse("--minutes must be from 1 to 1440.");
  if (!/^\d{1,9}$/.test(options.seed)) refuse("--seed must be a whole number of up to 9 digits.");
  if (!/^[1-8]\d$/.test(options.children)) refuse("--children must be from 10 to 89.");
  if (!/^[1-5]$/.test(options.pace)) refuse("--pace must be from 1 to 5.");
  if (!existsSync(program)) refuse(`${program} does not exist.`);
  const folder = await mkdtemp(join(tmpdir(), `lockstep-soak-${seed}-`));
  print(`Playing seed ${seed} for ${minutes} minutes. Recording in ${folder}`);
  const [durationMs, childCount] = [minutes * 60_000, Number(options.children)];
  const pace = Number(options.pace);
  const problems = await play({ folder, seed, program, durationMs, childCount, pace, print });
  const isClean = (await judge(folder)) && problems.length === 0;
  for (const problem of problems) print(problem);
  if (isClean && !options.keep) await rm(folder, { recursive: true });
  else print(`To judge the recording again: npm run soak:agent -- --judge ${folder}`);
  print(`Seed ${seed} ${isClean ? "passed" : "failed"}.`);
  return isClean;
}

// Exiting runs the handlers that stop the replicas and unmount their disks.
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(130));
const options = readOptions();
const isClean = await (options.judge === undefined
  ? playAndJudge(options)
  : judge(resolve(options.judge)));
process.exitCode = isClean ? 0 : 1;
