import { readdirSync } from "node:fs";
import { join } from "node:path";

const FOLDER = join(import.meta.dirname, "../../../simulator/test/fixtures/kubectl-transcripts");

/** A recorded kubectl session. */
export interface TranscriptFile {
  readonly name: string;
  readonly path: string;
}

/** The transcripts of one topic, sorted by name. */
export function transcriptsAbout(topic: string): readonly TranscriptFile[] {
  return readdirSync(join(FOLDER, topic))
    .toSorted()
    .map((file) => ({ name: file.replace(".txt", ""), path: join(FOLDER, topic, file) }));
}
