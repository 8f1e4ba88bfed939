/** Validates the format and YAML syntax of user data, recognising formats as cloud-init does. */
import { parse, parseDocument, type YAMLError } from 'yaml'

/** Every VM of a node is in its desired state, which has to fit one message. */
export const MAX_USER_DATA_BYTES = 32 * 1024

const HEADER =
  /^[ \t\r\n]*(#cloud-config|#!|#include|#cloud-boothook|#part-handler|## template: jinja|#ps1|Content-Type:)/i

const YAML_HEADER = /^\s*#cloud-config(?!-jsonp)/i
const YAML_OPTIONS = {
  logLevel: 'error',
  prettyErrors: false,
  uniqueKeys: false,
  version: '1.1',
} as const

/** Whether user data is a MIME message. */
export function isMime(text: string): boolean {
  return /mime-version:/i.test(text.slice(0, 4_096))
}

/** Why cloud-init would ignore this user data; undefined if it knows the format. */
export function findFormatProblem(text: string): string | undefined {
  if (text.trim() === '' || HEADER.test(text) || isMime(text)) return undefined
  if (text.startsWith('\uFEFF')) return 'starts with a byte order mark, which cloud-init rejects'
  return 'must start with #cloud-config, #!, #include, #cloud-boothook, #part-handler or "## template: jinja", or be a MIME message'
}

/** The first YAML syntax error of a cloud-config, with its line. Templates are not parsed. */
export function findYamlProblem(text: string): string | undefined {
  if (!YAML_HEADER.test(text)) return undefined

  const { errors } = parseDocument(text, YAML_OPTIONS)
  const [error] = errors
  if (!error || isToleratedByPyYaml(error, text)) return undefined

  const line = text.slice(0, Math.min(error.pos[0], text.trimEnd().length)).split('\n').length

  // What follows a colon quotes the text, which may hold passwords.
  return `invalid cloud-config YAML in line ${line}: ${error.message.split(/: |; /)[0]}`
}

/** The settings of a cloud-config; undefined for other formats, and if it cannot be parsed. */
export function parseCloudConfig(text: string): Readonly<Record<string, unknown>> | undefined {
  if (!YAML_HEADER.test(text)) return undefined

  try {
    return parse(text, YAML_OPTIONS) ?? undefined
  } catch {
    return undefined
  }
}

/** cloud-init's parser lets quoted strings and bracketed lists continue on unindented lines. */
function isToleratedByPyYaml({ message, pos }: YAMLError, text: string): boolean {
  const count = (character: string): number => text.slice(pos[0]).split(character).length - 1
  if (message.endsWith('end with a ]')) return count(']') > count('[')
  if (message.endsWith('end with a }')) return count('}') > count('{')

  const quote = /^Missing closing (["'])quote/.exec(message)?.[1]
  return quote ? count(quote) % 2 === 1 : message.startsWith('Comments must be separated')
}

/** Stands in for missing user data, without which cloud-init ignores a seed. */
export const EMPTY_USER_DATA = '#cloud-config\n{}\n'
