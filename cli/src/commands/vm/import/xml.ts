/** Reads the elements, attributes and quantities of an OVF descriptor. */
import { KeelsonError } from '@keelson/shared/errors'
import { parseXml, XmlElement } from '@rgrove/parse-xml'

/** The parser loads no DTD and expands no custom entity. */
export function parseEnvelope(xml: string): XmlElement {
  try {
    return parseXml(xml).root!
  } catch (error) {
    return refuse(`is not valid XML: ${(error as Error).message.split('\n')[0]}`)
  }
}

/** Exporters choose their own namespace prefixes. */
function withoutPrefix(name: string): string {
  return name.slice(name.indexOf(':') + 1)
}

/** The name in OVF 1. OVF 0.9 writes `<Section xsi:type="ovf:DiskSection_Type">`. */
function nameOf(element: XmlElement): string {
  const name = withoutPrefix(element.name)
  if (name === 'InstanceId') return 'InstanceID'
  if (name !== 'Section' && name !== 'Content') return name
  return withoutPrefix(attribute(element, 'type')).replace(/_Type$/, '')
}

/** The outermost descendants with one of the names, in document order. */
export function find(parent: XmlElement, ...names: string[]): XmlElement[] {
  const found: XmlElement[] = []
  const stack = parent.children.toReversed()
  for (let node = stack.pop(); node; node = stack.pop()) {
    if (!(node instanceof XmlElement)) continue

    if (names.includes(nameOf(node))) {
      found.push(node)
    } else {
      for (const child of node.children.toReversed()) stack.push(child)
    }
  }

  return found
}

/** The text of a child element; empty if there is none. */
export function field(item: XmlElement | undefined, name: string): string {
  return (item && find(item, name)[0]?.text.trim()) ?? ''
}

/** The value of an attribute; empty if there is none. */
export function attribute(element: XmlElement | undefined, name: string): string {
  return (
    Object.entries(element?.attributes ?? {}).find(([key]) => withoutPrefix(key) === name)?.[1] ??
    ''
  )
}

/** VMware's settings, with keys and values in lower case. */
export function settingsOf(system: XmlElement): ReadonlyMap<string, string> {
  return new Map(
    find(system, 'Config', 'ExtraConfig').map((one) => [
      attribute(one, 'key').toLowerCase(),
      attribute(one, 'value').toLowerCase(),
    ]),
  )
}

/** Of "byte * 2^20", "byte*1024*1024", "MegaBytes" or "MB". */
export function unitBytes(unit: string): number {
  const text = unit.replaceAll(' ', '').toLowerCase()
  if (/^bytes?(\*\d+(\^\d+)?){0,4}$/.test(text)) {
    return [...text.matchAll(/(\d+)(?:\^(\d+))?/g)].reduce(
      (bytes, [, base, exponent = '1']) => bytes * Number(base) ** Number(exponent),
      1,
    )
  }

  if (!/^([kmgt]b|(kilo|mega|giga|tera)bytes?)$/.test(text)) {
    refuse(`has the unknown unit "${unit}"`)
  }

  return 1024 ** ('kmgt'.indexOf(text[0]!) + 1)
}

/** A positive whole number; `what` names it in the error. */
export function quantity(what: string, text: string, unit: number): number {
  const value = Number(text) * unit
  if (!Number.isSafeInteger(value) || value <= 0) refuse(`has an invalid ${what}: "${text}"`)
  return value
}

/** Raises INVALID_ARGUMENT. */
export function refuse(problem: string, ...details: string[]): never {
  throw new KeelsonError('INVALID_ARGUMENT', `the OVF descriptor ${problem.slice(0, 300)}`, {
    details,
  })
}
