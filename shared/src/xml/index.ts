/** Finds elements in parsed XML. */
import { XmlElement } from '@rgrove/parse-xml'

/** The elements at a path such as "devices/disk". "*" matches every name. */
export function findAll(parent: XmlElement | undefined, path: string): XmlElement[] {
  let found = parent ? [parent] : []
  for (const name of path.split('/')) {
    found = found
      .flatMap(({ children }) => children.filter((child) => child instanceof XmlElement))
      .filter((child) => name === '*' || child.name === name)
  }

  return found
}
