/** Makes Go templates print decrypted lines as they are. Lines that were never encrypted keep their actions. */
export function escapeTemplate(encrypted: Buffer, plain: Buffer): Buffer {
  const clearLines = new Set(
    String(encrypted)
      .split("\n")
      .map((line) => line.trim()),
  );
  const lines = String(plain)
    .split("\n")
    .map((line) => (clearLines.has(line.trim()) ? line : line.replaceAll("{{", '{{"{{"}}')));
  return Buffer.from(lines.join("\n"));
}
