/** Interprets the text of the search palette. */

/** What to search for. An empty term matches everything. */
export interface SearchTerms {
  /** A part of a name. */
  readonly name: string
  /** A whole IP or MAC address. */
  readonly address: string
  readonly tenant: string
  readonly labelSelector: string
}

const IPV4 = /^\d{1,3}(\.\d{1,3}){3}$/
const IPV6_OR_MAC = /^[\da-f]*(:[\da-f]*){2,}$/i

function termOf(word: string): keyof SearchTerms {
  if (/^tenant:/i.test(word)) return 'tenant'
  if (/^label:|=/i.test(word)) return 'labelSelector'
  return IPV4.test(word) || IPV6_OR_MAC.test(word) ? 'address' : 'name'
}

/** Splits a text such as "web tenant:shop env=prod". Only labels are case-sensitive. */
export function parseSearch(text: string): SearchTerms {
  const words = text.split(/\s+/).filter(Boolean)
  const values = (term: keyof SearchTerms): string[] =>
    words
      .filter((word) => termOf(word) === term)
      .map((word) => word.replace(/^(tenant|label):/i, ''))

  return {
    name: values('name').join(' ').toLowerCase(),
    address: values('address').join(' ').toLowerCase(),
    tenant: values('tenant').join(' ').toLowerCase(),
    labelSelector: values('labelSelector').join(','),
  }
}
