import { readdirSync } from "node:fs";
import { join } from "node:path";

const FOLDER = join(import.meta.dirname, "../../../simulator/test/fixtures/kubectl-transcripts");

/** A talk with kubectl. */
export interface TranscriptFile {
  readonly name: string;
  readonly path: string;
}

/** The talks about one theme, in order of their names. */
export function transcriptsAbout(theme: string): readonly TranscriptFile[] {
  return readdirSync(join(FOLDER, theme))
    .toSorted()
    .map((file) => ({ name: file.replace(".txt", ""), path: join(FOLDER, theme, file) }));
}
