/** Selects elements and attributes of libvirt's domain XML by path. */
import { XmlElement } from '@rgrove/parse-xml'

/** The elements at a path such as "devices/disk". "*" matches every name. */
export function select(parent: XmlElement, path: string): XmlElement[] {
  let found = [parent]
  for (const name of path.split('/')) {
    found = found
      .flatMap(({ children }) => children.filter((child) => child instanceof XmlElement))
      .filter((child) => name === '*' || child.name === name)
  }

  return found
}

/** Whether there is an element at the path. */
export function has(parent: XmlElement, path: string): boolean {
  return select(parent, path).length > 0
}

/** The text at "os/type", or the attribute at "os/type@arch"; undefined if empty or missing. */
export function textAt(parent: XmlElement, path: string): string | undefined {
  const [elements = '', attribute] = path.split('@')
  const [element] = select(parent, elements)
  return (attribute ? element?.attributes[attribute] : element?.text.trim()) || undefined
}
