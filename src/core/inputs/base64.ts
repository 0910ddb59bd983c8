import { base64Of } from "../manifest/base64-of.ts";

// Standard globals that TypeScript declares only for the DOM and for Node.js.
declare function atob(encoded: string): string;
declare function btoa(bytes: string): string;

/** One character for each byte; `undefined` for invalid base64. */
export function decodeBytes(encoded: string): string | undefined {
  return encoded.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(encoded)
    ? atob(encoded)
    : undefined;
}

/** Text that cannot be a string of bytes is encoded as UTF-8. */
export function encodeBytes(bytes: string): string {
  return /[\u0100-\uffff]/.test(bytes) ? base64Of(bytes) : btoa(bytes);
}
