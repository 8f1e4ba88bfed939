/** Selects elements and attributes of libvirt's domain XML by path. */
import { findAll } from '@keelson/shared/xml'
import type { XmlElement } from '@rgrove/parse-xml'

/** Whether there is an element at the path. */
export function has(parent: XmlElement, path: string): boolean {
  return findAll(parent, path).length > 0
}

/** The text at "os/type", or the attribute at "os/type@arch"; undefined if empty or missing. */
export function textAt(parent: XmlElement, path: string): string | undefined {
  const [elements = '', attribute] = path.split('@')
  const [element] = findAll(parent, elements)
  return (attribute ? element?.attributes[attribute] : element?.text.trim()) || undefined
}
