const LINE_MAX = 100;

/** Formats JSON as Biome does: lists of scalars stay on one line where they fit. */
export function formatJson(value: unknown): string {
  return `${format(value, { indent: "", column: 0 })}\n`;
}

interface Position {
  readonly indent: string;
  /** The number of characters before the value on its line. */
  readonly column: number;
  /** No comma follows the value. */
  readonly isLast?: boolean;
}

function format(value: unknown, position: Position): string {
  const innerIndent = `${position.indent}  `;
  if (Array.isArray(value)) {
    const line = `[${value.map((item) => JSON.stringify(item)).join(", ")}]`;
    const isScalarList = value.every((item) => typeof item !== "object" || item === null);
    if (
      value.length === 0 ||
      (isScalarList && position.column + line.length < LINE_MAX + (position.isLast ? 1 : 0))
    ) {
      return line;
    }
    const items = value.map(
      (item) => innerIndent + format(item, { indent: innerIndent, column: innerIndent.length }),
    );
    return `[\n${items.join(",\n")}\n${position.indent}]`;
  }
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const members = Object.entries(value).map(([key, member], index, all) => {
    const head = `${innerIndent}${JSON.stringify(key)}: `;
    return (
      head +
      format(member, { indent: innerIndent, column: head.length, isLast: index === all.length - 1 })
    );
  });
  return members.length === 0 ? "{}" : `{\n${members.join(",\n")}\n${position.indent}}`;
}
