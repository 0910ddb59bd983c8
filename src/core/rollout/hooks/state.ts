import type { HookOperation } from "../../manifests/hook-annotations.ts";
import { type ObjectKey, objectKey, parseObjectId } from "../../model/object/object-id.ts";
import type { FailedContainer } from "../verdict.ts";

/** An annotation on the state ConfigMap. Each new value retries the failed hooks once. */
export const RETRY_HOOKS_ANNOTATION = "lockstep.dev/retry-hooks";

/** The reason in the cause of a failed test. Unlike a stall, it cannot pass by itself. */
export const TEST_FAILED = "TestFailed";

/** The states of a run. `lost`: the Job or Pod was deleted before its outcome was observed. */
const STATUSES = ["pending", "running", "complete", "failed", "lost"] as const;

const RUN_FLAGS = [
  "isSuperseded",
  "continuesInstall",
  "isSkipped",
  "isTimedOut",
  "isRepeat",
] as const;

/** The latest run of one hook. */
export interface Run {
  readonly status: (typeof STATUSES)[number];
  /** Matched against the Job's or Pod's `lockstep.dev/hook-run` annotation, or else its uid. */
  readonly id: string;
  /** Digest of the desired content that the run is for. */
  readonly contentDigest: string;
  /** When the outcome was first seen; 0 until then. */
  readonly endedAtMs: number;
  /** New content or a retry arrived during the run, so the Job or Pod is replaced once overdue. */
  readonly isSuperseded?: boolean;
  /** The run is part of an upgrade, but the hook never completed during the install. */
  readonly continuesInstall?: boolean;
  /**
   * The run counts as complete although nothing ran, as in a rollback, or when Lockstep takes over
   * an existing installation.
   */
  readonly isSkipped?: boolean;
  /** A test that failed by running for too long. */
  readonly isTimedOut?: boolean;
  /** A test that runs a second time, because its first run was interrupted. */
  readonly isRepeat?: boolean;
  /** How many failed runs of an install came before it. */
  readonly retryCount?: number | undefined;
  /**
   * The last failure that was seen. It is recorded because the pod may not outlive the run: a delete
   * policy removes it, and so does the Job controller under `restartPolicy: OnFailure`.
   */
  readonly failure?: FailedContainer | undefined;
}

const PAUSE_STAGES = ["hook", "between", "apply"] as const;

/** A pause of reverts that a pre-hook began. */
export interface RecordedPause {
  /** `hook`: a pre-hook runs. `between`: another has yet to start. `apply`: all have completed. */
  readonly stage: (typeof PAUSE_STAGES)[number];
  readonly startedAtMs: number;
  /** When the last pre-hook ended; 0 while one runs. */
  readonly hookEndedAtMs: number;
  /** For `hook`, the running Job or Pod. For `apply`, the drifted objects that are not applied yet. */
  readonly keys: readonly ObjectKey[];
}

/** What the state ConfigMap records about hooks. */
export interface HookState {
  readonly operation: HookOperation;
  /** Digest of all desired content. */
  readonly contentDigest: string;
  /** Digest of the last retry request. */
  readonly retryDigest: string;
  /** The latest run of each hook, by object key. */
  readonly runs: ReadonlyMap<string, Run>;
  /** The times at which the stack was reinstalled from scratch, oldest first. */
  readonly reinstallTimesMs: readonly number[];
  /**
   * A reinstall has begun, but the stored history may still list the missing objects as applied.
   */
  readonly isResetting: boolean;
  readonly pause?: RecordedPause | undefined;
}

export function hasFailed(run: Run | undefined): boolean {
  return run?.status === "failed" || run?.status === "lost";
}

/** Serializes the state as a header and a line for each run and for the pause, with space-separated fields. */
export function serializeHookState(state: HookState): string {
  const { operation, contentDigest, retryDigest, runs, reinstallTimesMs, isResetting, pause } =
    state;
  const lines = [...runs].map(([key, run]) => {
    const retries = run.retryCount === undefined ? [] : [`retries=${run.retryCount}`];
    const flags = [...RUN_FLAGS.filter((flag) => run[flag] === true), ...retries];
    const failure = run.failure === undefined ? [] : [formatFailure(run.failure)];
    return [key, run.status, run.id, run.contentDigest, run.endedAtMs, ...flags, ...failure].join(
      " ",
    );
  });
  if (pause !== undefined) {
    const { stage, startedAtMs, hookEndedAtMs, keys } = pause;
    lines.push(["pause", stage, startedAtMs, hookEndedAtMs, ...keys].join(" "));
  }
  const reinstall = `${reinstallTimesMs.join()} ${isResetting ? "resetting" : ""}`;
  const header = `${operation} ${contentDigest} ${retryDigest} ${reinstall}`;
  return [header.trimEnd(), ...lines].join("\n");
}

/** Parses the result of `serializeHookState`. Malformed lines are ignored. */
export function parseHookState(text: string): HookState | undefined {
  const [header = [], ...lines] = text.split("\n").map((line) => line.trimEnd().split(" "));
  const [operation, contentDigest = "", retryDigest = "", reinstallTimes = "", flag] = header;
  if (operation !== "install" && operation !== "upgrade") return undefined;
  const runs = lines.flatMap(
    ([key = "", statusText, id = "", digest = "", time, ...flagNames]): [string, Run][] => {
      const status = STATUSES.find((each) => each === statusText);
      const endedAtMs = Number(time);
      const flags = Object.fromEntries(RUN_FLAGS.map((each) => [each, flagNames.includes(each)]));
      const [failure] = flagNames.flatMap(readFailure);
      const [retries] = flagNames.flatMap((word) => /^retries=(\d{1,9})$/.exec(word)?.[1] ?? []);
      return status === undefined || Number.isNaN(endedAtMs)
        ? []
        : [
            [
              key,
              {
                status,
                id,
                contentDigest: digest,
                endedAtMs,
                ...flags,
                ...(failure && { failure }),
                ...(retries !== undefined && { retryCount: Number(retries) }),
              },
            ],
          ];
    },
  );
  return {
    operation,
    contentDigest,
    retryDigest,
    runs: new Map(runs),
    reinstallTimesMs: reinstallTimes.match(/\d+/g)?.map(Number) ?? [],
    isResetting: flag === "resetting",
    pause: readPause(lines.find(([name]) => name === "pause") ?? []),
  };
}

/** Whether the text has a header, and each line after it has the status of a run or is the pause. */
export function isHookStateIntact(text: string): boolean {
  const lines = text.trimEnd().split("\n").slice(1);
  return (
    parseHookState(text) !== undefined &&
    lines.every(
      (line) => line.startsWith("pause ") || STATUSES.some((each) => line.includes(` ${each} `)),
    )
  );
}

function formatFailure({ pod, container, lastExit: { code, reason } }: FailedContainer): string {
  return `exit=${pod},${container},${code},${reason.replaceAll(/\W/g, "").slice(0, 64)}`;
}

function readFailure(word: string): readonly FailedContainer[] {
  const [, pod, container = "", code, reason = ""] =
    /^exit=([\w.-]+),([\w-]+),(-?\d{1,10}),(\w{0,64})$/.exec(word) ?? [];
  return pod === undefined ? [] : [{ pod, container, lastExit: { code: Number(code), reason } }];
}

function readPause(words: readonly string[]): RecordedPause | undefined {
  const [, stageText, start, end, ...keyTexts] = words;
  const stage = PAUSE_STAGES.find((each) => each === stageText);
  const [startedAtMs, hookEndedAtMs] = [Number(start), Number(end)];
  if (stage === undefined || !Number.isFinite(startedAtMs + hookEndedAtMs)) return undefined;
  const keys = keyTexts.flatMap((text) => parseObjectId(text) ?? []).map(objectKey);
  return stage === "hook" && keys.length === 0
    ? undefined
    : { stage, startedAtMs, hookEndedAtMs, keys };
}

/** When the stack was last installed again from scratch. */
export function findReinstallTime(stored: string): number | undefined {
  return parseHookState(stored)?.reinstallTimesMs.at(-1);
}
