/**
 * Returns the SHA-256 of a string in lower-case hex. It is injected, because `core` cannot import
 * Node's crypto.
 */
export type Digest = (text: string) => string;
