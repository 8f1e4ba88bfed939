/** Parses YAML files and reports their errors by line and column. */
import { type Document, isNode, LineCounter, parseDocument } from 'yaml'
import { KeelsonError } from '../errors/index.ts'

/** Keys and positions from the top of the file to a value. */
export type YamlPath = readonly (number | string)[]

/** An error in a file. */
export interface YamlDiagnostic {
  readonly path: YamlPath
  readonly message: string
}

/** What a file has. */
export interface ParsedYamlFile {
  readonly content: Readonly<Record<string, unknown>>
  /** Raises INVALID_ARGUMENT with a line of detail for each mistake; nothing if there are none. */
  refuse(mistakes: readonly YamlDiagnostic[]): void
}

/** Reads YAML. Raises INVALID_ARGUMENT with the place where it is none. */
export function parseYamlFile(text: string, file: string): ParsedYamlFile {
  const lines = new LineCounter()
  const document = parseDocument(text, { lineCounter: lines, merge: true })

  const fail = (details: readonly string[]): never => {
    const count = details.length === 1 ? 'a mistake' : `${details.length} mistakes`
    throw new KeelsonError('INVALID_ARGUMENT', `${file} has ${count}`, { details })
  }

  // Those that follow come from the first.
  const [error] = document.errors
  if (error) {
    const { col, line } = lines.linePos(error.pos[0])
    fail([`${file}:${line}:${col}: ${error.message.split('\n')[0]}`])
  }

  return {
    content: (document.toJS() ?? {}) as Readonly<Record<string, unknown>>,
    refuse(mistakes) {
      if (mistakes.length > 0) {
        fail(mistakes.map((mistake) => placeOf(mistake, document, lines, file)))
      }
    },
  }
}

/** "app.yaml:12:5: objects.cluster: …", from the position of what is wrong, or what holds it. */
function placeOf(
  { message, path }: YamlDiagnostic,
  document: Document,
  lines: LineCounter,
  file: string,
): string {
  const where = path.length > 0 ? `${path.join('.')}: ` : ''
  for (let depth = path.length; depth >= 0; depth--) {
    const node = depth === 0 ? document.contents : document.getIn(path.slice(0, depth), true)
    if (!isNode(node) || !node.range) continue

    const { col, line } = lines.linePos(node.range[0])
    return `${file}:${line}:${col}: ${where}${message}`
  }

  return `${file}: ${where}${message}`
}
