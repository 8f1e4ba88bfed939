/** Serializes values as YAML, quoting strings that YAML 1.1 parsers would misread. */
import type { ScalarTag } from 'yaml'
import { toJson, UNSAFE_CHARACTER } from './json.ts'

/**
 * Texts that YAML 1.1, which most programs still read, takes for something else: words for true,
 * false and nothing, and whatever begins like a number, a date or a merge. Tabs and other control
 * characters are not read by all either; line feeds are.
 */
const MISREAD =
  /^(y|n|yes|no|on|off|true|false|null|~|=)?$|^[-+.\d<]|[^\P{C}\n]|[\u2028\u2029\ufeff]/iu

/** The library does not escape these characters even in quotes. A JSON string is valid YAML. */
const ESCAPED_STRING: ScalarTag = {
  tag: 'tag:yaml.org,2002:str',
  default: true,
  test: UNSAFE_CHARACTER,
  identify: (value) => typeof value === 'string' && UNSAFE_CHARACTER.test(value),
  resolve: (text) => text,
  stringify: ({ value }) => toJson(value),
}

/** A value as YAML. */
export async function toYaml(value: unknown): Promise<string> {
  // The library costs more to load than everything else a plain listing needs.
  const { Document, visit } = await import('yaml')
  const document = new Document(value, {
    aliasDuplicateObjects: false,
    customTags: [ESCAPED_STRING],
  })

  visit(document, {
    Scalar(_, scalar) {
      if (typeof scalar.value === 'string' && MISREAD.test(scalar.value)) {
        scalar.type = 'QUOTE_DOUBLE'
      }
    },
  })

  return document.toString()
}
