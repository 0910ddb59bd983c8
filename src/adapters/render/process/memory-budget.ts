import { availableParallelism } from "node:os";
import pLimit from "p-limit";
import { Slots } from "../../../core/model/base/slots.ts";
import { after } from "../../clock/system-clock.ts";
import { readContainerLimitBytes, readTreeBytes } from "./memory-use.ts";

export const BUDGET_VARIABLE = "LOCKSTEP_RENDER_MEMORY_MIB";

const MIB = 2 ** 20;
/** The limit of the installed Deployment, so that `validate` refuses what that agent would. */
const ASSUMED_LIMIT_BYTES = 1024 * MIB;
/** The share of the limit that programs may use together. */
const PROGRAMS_SHARE = 0.6;
/** The share for the agent and its programs. The rest covers their growth between two samples. */
const TOTAL_SHARE = 0.9;
/** Enough for one small chart, so that an agent near its limit can still render a fix. */
const ROOM_BYTES_MIN = 64 * MIB;
const SAMPLE_INTERVAL_MS = 40;
/** What a large chart needs. The budget must have this much for each concurrent build. */
const BUILD_BYTES = 128 * MIB;

/** Why a program was stopped. */
export type Shortage =
  /** It alone needs more than the budget. */
  | { readonly kind: "over-budget"; readonly bytes: number }
  /** It alone needs more than the agent leaves free at the moment. */
  | { readonly kind: "no-room"; readonly bytes: number }
  /** The programs need too much together, so it must run again in its turn. */
  | { readonly kind: "displaced" };

export interface RunningProgram {
  readonly readBytes: () => number;
  readonly stop: (shortage: Shortage) => void;
  /** Whether it runs inside `inTurn`. It is then never displaced. */
  readonly hasTurn: boolean;
  /** Above this size, it is displaced even if there is room. */
  readonly bytesMax?: number;
}

interface Limits {
  readonly budgetBytes: number;
  /** The memory that the container has left for programs, given how much they use now. */
  readonly readRoomBytes: (programBytes: number) => number;
}

/**
 * Keeps the running programs of all stacks within one budget. A program fails only for its own use
 * of memory: if several are too large together, some are stopped and then run one at a time.
 */
export class MemoryBudget {
  readonly bytes: number;
  /** Runs displaced programs one at a time. Each waits for at most the time limits of those before it. */
  readonly inTurn = pLimit(1);
  /** Limits the concurrent builds. A slow one gives up its slot, so that it does not delay other stacks. */
  readonly buildSlots: Slots;
  readonly #readRoomBytes: Limits["readRoomBytes"];
  readonly #programs = new Set<RunningProgram>();
  #timer: NodeJS.Timeout | undefined;

  constructor({ budgetBytes, readRoomBytes }: Limits) {
    this.bytes = budgetBytes;
    const count = countBuildSlots(budgetBytes, availableParallelism());
    this.buildSlots = new Slots({ count, slowMs: 5_000, slowMax: 5 }, after);
    this.#readRoomBytes = readRoomBytes;
  }

  /** @returns a function to call when the program has ended. */
  watch(program: RunningProgram): () => void {
    this.#programs.add(program);
    this.#timer ??= setInterval(() => this.enforce(), SAMPLE_INTERVAL_MS);
    return () => {
      this.#programs.delete(program);
      if (this.#programs.size > 0) return;
      clearInterval(this.#timer);
      this.#timer = undefined;
    };
  }

  /** Measures the programs, and stops some until the others fit. */
  enforce(): void {
    const samples = Array.from(this.#programs, (program) => ({
      program,
      bytes: program.readBytes(),
    })).toSorted((a, b) => b.bytes - a.bytes);
    let usedBytes = samples.reduce((sum, { bytes }) => sum + bytes, 0);
    const roomBytes = Math.min(
      this.bytes,
      Math.max(this.#readRoomBytes(usedBytes), ROOM_BYTES_MIN),
    );
    // One program always continues, so that it either finishes or proves too large.
    const favoured = samples.find(({ program }) => program.hasTurn) ?? samples[0];
    for (const sample of samples) {
      if (sample.bytes > (sample.program.bytesMax ?? Infinity)) {
        sample.program.stop({ kind: "displaced" });
      } else if (usedBytes <= roomBytes) continue;
      else if (sample.bytes > roomBytes) {
        const kind = roomBytes < this.bytes ? "no-room" : "over-budget";
        sample.program.stop({ kind, bytes: roomBytes });
      } else if (sample === favoured) continue;
      else sample.program.stop({ kind: "displaced" });
      usedBytes -= sample.bytes;
    }
  }
}

/** The budget is global, because all stacks share the container. */
const budgetsBySetting = new Map<string | undefined, MemoryBudget>();

/** @param setting The value of `BUDGET_VARIABLE`. It is ignored unless it is a positive number. */
export function memoryBudgetFor(setting: string | undefined): MemoryBudget {
  const budget =
    budgetsBySetting.get(setting) ?? new MemoryBudget(limitsOf(setting, readContainerLimitBytes()));
  budgetsBySetting.set(setting, budget);
  return budget;
}

/** One build runs for each core, as far as the budget allows. With two, a wait for `lookup` leaves no core idle. */
export function countBuildSlots(budgetBytes: number, cores: number): number {
  return Math.max(2, Math.min(cores, Math.floor(budgetBytes / BUILD_BYTES)));
}

export function limitsOf(setting: string | undefined, containerBytes: number | undefined): Limits {
  return {
    budgetBytes:
      Number(setting) > 0
        ? Number(setting) * MIB
        : (containerBytes ?? ASSUMED_LIMIT_BYTES) * PROGRAMS_SHARE,
    // The agent's tree also has its other child processes, such as ssh.
    readRoomBytes: (programBytes) =>
      containerBytes === undefined
        ? Infinity
        : containerBytes * TOTAL_SHARE - (readTreeBytes() - programBytes),
  };
}
