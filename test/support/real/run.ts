import { execFile } from "node:child_process";

const TIMEOUT_MS = 600_000;
const OUTPUT_BYTES_MAX = 64 * 1024 * 1024;
const SHOWN_LINES_MAX = 25;

interface RunOptions {
  readonly cwd?: string;
  readonly input?: string | undefined;
  readonly timeoutMs?: number;
}

/** Runs a program, and returns its stdout. Throws an error with the end of its output if it fails. */
export async function run(
  [file = "", ...args]: readonly string[],
  { cwd, input, timeoutMs = TIMEOUT_MS }: RunOptions = {},
): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { cwd, timeout: timeoutMs, maxBuffer: OUTPUT_BYTES_MAX };
    const child = execFile(file, args, options, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout);
      const output = [stdout, stderr].flatMap((text) => text.split("\n").slice(-SHOWN_LINES_MAX));
      const outcome = `failed with ${error.code ?? error.signal}`;
      reject(new Error([`${[file, ...args].join(" ")} ${outcome}`, ...output].join("\n")));
    });
    // The program may exit without reading its input.
    child.stdin?.on("error", () => {}).end(input);
  });
}
