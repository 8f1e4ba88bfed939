/** Reads and writes the elements of vSphere's SOAP messages. */
import { XmlElement } from '@rgrove/parse-xml'

/** A reference to a managed object. */
export interface ObjectRef {
  readonly type: string
  readonly id: string
}

/** An argument: text, a reference, an element with arguments of its own, or a repetition. */
export type Argument = string | boolean | number | ObjectRef | Fields | readonly Argument[]

/** The schema fixes the order of elements. A key can end with its attributes. */
export interface Fields {
  readonly [name: string]: Argument
}

const escapeXml = (text: string): string =>
  text.replace(/[&<>"'\r]/g, (one) => `&#${one.charCodeAt(0)};`)

const isRef = (value: object): value is ObjectRef => 'id' in value

export function encodeFields(fields: Fields): string {
  function encode(tag: string, value: Argument): string {
    if (Array.isArray(value)) return value.map((one) => encode(tag, one)).join('')

    const [name] = tag.split(' ')
    if (typeof value !== 'object') return `<${tag}>${escapeXml(String(value))}</${name}>`
    if (isRef(value)) return encode(`${tag} type="${escapeXml(value.type)}"`, value.id)
    return `<${tag}>${encodeFields(value as Fields)}</${name}>`
  }

  return Object.entries(fields)
    .map(([tag, value]) => encode(tag, value))
    .join('')
}

/** The elements at a path of names, such as "hardware.device", whatever their namespace. */
export function all(parent: XmlElement | undefined, path: string): XmlElement[] {
  let found = parent ? [parent] : []
  for (const name of path.split('.')) {
    found = found
      .flatMap(({ children }) => children)
      .filter((child) => child instanceof XmlElement)
      .filter((child) => child.name.split(':').at(-1) === name)
  }

  return found
}

/** The text at a path; empty if there is none. */
export function textAt(parent: XmlElement | undefined, path: string): string {
  return all(parent, path)[0]?.text ?? ''
}

/** The element's xsi:type, for which servers choose different prefixes. */
export function typeOf(element: XmlElement | undefined): string {
  const [, type = ''] =
    Object.entries(element?.attributes ?? {}).find(([name]) => name.endsWith(':type')) ?? []

  return type.slice(type.indexOf(':') + 1)
}

/** The reference that an element holds. */
export function refOf(element: XmlElement | undefined): ObjectRef {
  return { type: element?.attributes.type ?? '', id: element?.text ?? '' }
}

/** vSphere escapes three characters in the names of objects. */
export function nameIn(element: XmlElement | undefined): string {
  return (element?.text ?? '').replace(/%(25|2f|5c)/gi, decodeURIComponent)
}
