/** Parses libvirt's XML documents, finds elements in them, and escapes text for them. */

import { KeelsonError } from '@keelson/shared/errors'
import { findAll } from '@keelson/shared/xml'
import { parseXml, type XmlElement } from '@rgrove/parse-xml'

export { findAll, type XmlElement }

/** The root element. Throws INTERNAL for malformed XML, so it is not mistaken for an empty VM. */
export function parseRoot(xml: string): XmlElement {
  try {
    return parseXml(xml).root!
  } catch (cause) {
    throw new KeelsonError('INTERNAL', 'libvirt returned malformed XML', { cause })
  }
}

/** An attribute of the first element at a path; empty if either is missing. */
export function attributeAt(parent: XmlElement, path: string, name: string): string {
  return findAll(parent, path)[0]?.attributes[name] ?? ''
}

/** The text of the first element at a path; empty if there is none. */
export function textAt(parent: XmlElement, path: string): string {
  return findAll(parent, path)[0]?.text ?? ''
}

const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  "'": '&apos;',
  '"': '&quot;',
}

/** Escapes a value for use as XML text or as a quoted attribute. */
export function escapeXml(value: string | number): string {
  return String(value).replace(/[&<>'"]/g, (character) => ENTITIES[character]!)
}
