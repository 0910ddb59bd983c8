import { randomBytes } from "node:crypto";
import { appendFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import {
  type ClaimSample,
  type JournalEntry,
  RECORDING_FILES,
  type ResourceSample,
} from "../recording.ts";

interface Lines {
  readonly journal: JournalEntry;
  readonly claims: ClaimSample;
  readonly resources: ResourceSample;
}

/** Writes the recording. */
export class Recorder {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
    mkdirSync(this.pathOf("output"));
  }

  pathOf(file: keyof typeof RECORDING_FILES): string {
    return join(this.#folder, RECORDING_FILES[file]);
  }

  append<File extends keyof Lines>(file: File, line: Lines[File]): void {
    appendFileSync(this.pathOf(file), `${JSON.stringify(line)}\n`);
  }

  /** Appends to a file of the replicas' output. */
  appendOutput(file: string, content: string | Buffer): void {
    appendFileSync(join(this.pathOf("output"), file), content);
  }

  /**
   * Records a secret that no output may contain, and returns it. By default it is a random value.
   */
  plantSecret(name: string, value = randomBytes(12).toString("hex")): string {
    this.append("journal", { type: "secret", name, value });
    return value;
  }
}
