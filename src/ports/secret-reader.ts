import type { SecretUse } from "../core/config/secret-refs.ts";

/** Reads the decoded data of a Secret that a stack names. @throws {SourceError} */
export type SecretReader = (use: SecretUse) => Promise<ReadonlyMap<string, string>>;
