/**
 * Renders a command's result in the format chosen with `-o`, so that each command describes its
 * result only once.
 */
import { toJson } from './json.ts'
import type { Paint } from './style.ts'
import { toYaml } from './yaml.ts'

/** The formats of `-o`. */
export const FORMATS = ['table', 'wide', 'json', 'yaml', 'name', 'csv'] as const

export type Format = (typeof FORMATS)[number]

/** How to show a result. */
export interface ViewStyle {
  readonly format: Format
  readonly headers: boolean
  readonly paint: Paint
  /** For ages. */
  readonly nowMs: number
}

/** A result. */
export interface View {
  /** The API's own JSON of it (proto3 JSON). */
  readonly json: unknown
  /** One "kind/name" for each resource in it. */
  readonly names: readonly string[]
  /** The text for people, line ends included. */
  human(style: ViewStyle & { readonly wide: boolean }): string
}

/** Renders a result as text. In a stream, each document is compacted to one line. */
export async function renderView(
  view: View,
  style: ViewStyle,
  stream: { readonly streamed: boolean } = { streamed: false },
): Promise<string> {
  switch (style.format) {
    case 'json':
      return `${toJson(view.json, stream.streamed ? undefined : 2)}\n`
    case 'yaml':
      return (stream.streamed ? '---\n' : '') + (await toYaml(view.json))
    case 'name':
      return view.names.map((name) => `${name}\n`).join('')
    case 'table':
    case 'wide':
    case 'csv':
      return view.human({ ...style, wide: style.format === 'wide' })
  }
}
