import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { maskOutput } from "../cli/mask-output.ts";

/** One command of a transcript. */
export interface Step {
  /** A shell command. */
  readonly command: string;
  /**
   * `$` marks output recorded from a real cluster. `%` marks output that was typed in, for
   * behaviour that the test cluster cannot show.
   */
  readonly prompt: "$" | "%";
  /** The comment lines before the command, with their `;`. */
  readonly comment: readonly string[];
  /** The output by kubectl version. The empty key applies to all versions. */
  readonly output: ReadonlyMap<string, readonly string[]>;
}

/** The environment of a session. */
export interface SessionContext {
  /** The working and home folder. */
  readonly folder: string;
  /** The PATH, which has only kubectl and the system's programs. */
  readonly path: string;
  readonly kubeconfig: string;
  /** Names that differ between clusters, such as the node's, and their replacements. */
  readonly names: ReadonlyMap<string, string>;
}

/**
 * The session's folder for temporary files. Each session has its own, because some sessions delete
 * the temporary files that kubectl leaves behind.
 */
export const TEMPORARY_FOLDER = ".tmp";

const ALL_VERSIONS = "";
const TIMEOUT_SECONDS = "30";

/**
 * Parses a transcript, whose steps are separated by blank lines. A command follows `$ ` or `% ` and
 * continues after `> `. Its output comes next: stderr lines start with `! `, and a non-zero exit
 * code is `[code]`. Lines after `@1.27` apply only to that kubectl version. Lines before the
 * command that start with `; ` are comments.
 */
export function parseTranscript(text: string): readonly Step[] {
  return text
    .split(/\n{2,}/)
    .map((block) => block.split("\n").filter((line) => line !== ""))
    .filter((lines) => lines.length > 0)
    .map(parseStep);
}

function parseStep(lines: readonly string[]): Step {
  const commandIndex = lines.findIndex((line) => /^[$%] /.test(line));
  const outputIndex = lines.findIndex(
    (line, index) => index > commandIndex && !line.startsWith("> "),
  );
  const command = lines.slice(commandIndex, outputIndex === -1 ? undefined : outputIndex);
  return {
    command: command.map((line) => line.slice(2)).join("\n"),
    prompt: command[0]?.startsWith("%") === true ? "%" : "$",
    comment: lines.slice(0, commandIndex),
    output: parseOutput(outputIndex === -1 ? [] : lines.slice(outputIndex)),
  };
}

function parseOutput(lines: readonly string[]): Step["output"] {
  const output = new Map<string, string[]>();
  let version = ALL_VERSIONS;
  for (const line of lines) {
    if (/^@\d/.test(line)) version = line.slice(1);
    else output.set(version, [...(output.get(version) ?? []), line]);
  }
  return output;
}

/**
 * The expected output for a kubectl version. For a version that was not recorded, the actual output
 * may match any recorded version.
 */
export function outputFor(
  step: Step,
  { version, actual }: { readonly version: string; readonly actual: readonly string[] },
): readonly string[] {
  const commonOutput = step.output.get(ALL_VERSIONS);
  if (commonOutput !== undefined) return commonOutput;
  const recordedOutput = step.output.get(version);
  if (recordedOutput !== undefined) return recordedOutput;
  const matchingOutput = [...step.output.values()].find(
    (lines) => lines.join("\n") === actual.join("\n"),
  );
  const [nearestVersionOutput = []] = [...step.output]
    .toSorted(([a], [b]) => minorVersionDistance(a, version) - minorVersionDistance(b, version))
    .map(([, lines]) => lines);
  return matchingOutput ?? nearestVersionOutput;
}

function minorVersionDistance(a: string, b: string): number {
  return Math.abs(minorOf(a) - minorOf(b));
}

function minorOf(version: string): number {
  return Number(version.split(".")[1] ?? 0);
}

/** Renders a transcript in the form that `parseTranscript` reads. */
export function renderTranscript(steps: readonly Step[]): string {
  return steps.map(renderStep).join("\n");
}

function renderStep({ comment, prompt, command, output }: Step): string {
  const [first = "", ...continuationLines] = command.split("\n");
  const outputLinesWithVersions = [...output].flatMap(([version, lines]) =>
    version === ALL_VERSIONS ? lines : [`@${version}`, ...lines],
  );
  const stepLines = [
    `${prompt} ${first}`,
    ...continuationLines.map((line) => `> ${line}`),
    ...outputLinesWithVersions,
  ];
  return [...comment, ...stepLines].map((line) => `${line}\n`).join("");
}

/** Runs one command and returns its masked output. */
export async function runStep(
  command: string,
  context: SessionContext,
): Promise<readonly string[]> {
  // `timeout` also kills the shell's child processes.
  const child = spawn("timeout", [TIMEOUT_SECONDS, "sh", "-c", command], {
    cwd: context.folder,
    env: {
      PATH: context.path,
      HOME: context.folder,
      TMPDIR: join(context.folder, TEMPORARY_FOLDER),
      KUBECONFIG: context.kubeconfig,
      LC_ALL: "C",
      // kubectl exits too soon to need garbage collection, which takes a fifth of its CPU time.
      GOGC: "off",
    },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const { code, stdout, stderr } = await waitForExit(child);
  return [
    ...outputLines(stdout, context),
    ...outputLines(stderr, context).map((line) => `! ${line}`),
    ...(code === "0" ? [] : [`[${code}]`]),
  ];
}

function outputLines(text: string, { folder, names }: SessionContext): readonly string[] {
  return nonEmptyLines(maskOutput(text.replaceAll(join(folder, TEMPORARY_FOLDER), "/tmp"), names));
}

async function waitForExit(
  child: ChildProcess,
): Promise<{ readonly code: string; readonly stdout: string; readonly stderr: string }> {
  const texts = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    child[name]?.setEncoding("utf8").on("data", (text: string) => {
      texts[name] += text;
    });
  }
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (code, signal) => resolve({ code: String(code ?? signal), ...texts }));
  });
}

function nonEmptyLines(text: string): readonly string[] {
  return text.split("\n").filter((line) => line !== "");
}

/** The output of each version for the step at `index`, as one entry if all are equal. */
export function joinOutputs(
  outputsByVersion: ReadonlyMap<string, readonly (readonly string[])[]>,
  index: number,
): Step["output"] {
  const outputs = [...outputsByVersion].map(
    ([version, steps]) => [version, steps[index] ?? []] as const,
  );
  const texts = new Set(outputs.map(([, lines]) => lines.join("\n")));
  return texts.size === 1 ? new Map([[ALL_VERSIONS, outputs[0]?.[1] ?? []]]) : new Map(outputs);
}
