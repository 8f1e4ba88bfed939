/** Finds pages by title, and resources by name, address, label and tenant. */
import type { ObjectMeta } from '@keelson/shared/model'
import {
  listFloatingIps,
  listImages,
  listLoadBalancers,
  listNetworks,
  listNodes,
  listRouters,
  listSshKeys,
  listTenants,
  listVirtualMachines,
  listVolumes,
  type Method,
} from '@keelson/shared/web'
import {
  hasAddress,
  type PagedListRequest,
  type PagedListResponse,
  parseFilter,
  useIdentity,
  useQuery,
} from '../data/index.ts'
import { PAGES } from '../pages/index.ts'
import { routeHref } from '../route.ts'

export interface SearchResult {
  readonly text: string
  readonly hint: string
  readonly href: string
}

interface Row {
  readonly meta: ObjectMeta
  readonly status?: object
}

interface Source<Listed> {
  readonly noun: string
  readonly page: string
  readonly rowsOf: (listed: Listed) => readonly Row[]
  /** All conditions of a request must match, so each of these fields needs its own. */
  readonly addressFields?: readonly string[]
  readonly request?: PagedListRequest
  /** The page that lists them, if `page` shows only one. */
  readonly listPage?: string
}

type UseResults = (text: string) => readonly SearchResult[]

/** Results of each kind. */
const PAGE_SIZE = 8

/** One hook for searches without an address, and one for each address field. */
function searching<Listed extends PagedListResponse>(
  method: Method<PagedListRequest, Listed>,
  { addressFields = [], noun, page, listPage = page, request, rowsOf }: Source<Listed>,
): UseResults[] {
  return [undefined, ...addressFields].map((field) => {
    const addresses = field && { [field.endsWith('macAddress') ? 'mac' : 'ip']: field }
    const grammar = { is: {}, fields: { tenant: 'meta.tenant' }, ...(addresses && { addresses }) }

    return function useResults(text) {
      const { problem, ...filter } = parseFilter(text, grammar)

      // A denied request would add an entry to the audit log with each key press.
      const isAllowed = useIdentity().value?.methods.includes(method.path.split('/').at(-1)!)
      const isAsked = isAllowed && text.trim() !== '' && !problem && (!field || hasAddress(text))

      const query = { ...request, ...filter, pageSize: PAGE_SIZE, countTotal: true }
      const listed = useQuery(method, isAsked ? query : undefined).value
      const found = (listed ? rowsOf(listed) : []).map(({ meta, status = {} }) => ({
        text: meta.name,
        hint: [noun, meta.tenant, 'phase' in status && status.phase].filter(Boolean).join(' · '),
        href: routeHref(page, meta.name),
      }))

      const moreCount = (listed?.totalSize ?? 0) - found.length
      const href = `${routeHref(listPage)}?${new URLSearchParams({ q: text })}`
      return moreCount > 0 ? [...found, { text: `${moreCount} more`, hint: noun, href }] : found
    }
  })
}

const SOURCES: readonly UseResults[] = [
  ...searching(listVirtualMachines, {
    noun: 'VM',
    page: 'machines',
    rowsOf: ({ virtualMachines }) => virtualMachines,
    request: { matchDisplayName: true },
    addressFields: [
      'status.interfaces.ipAddresses',
      'status.interfaces.observedIpAddresses',
      'status.interfaces.macAddress',
    ],
  }),
  ...searching(listNodes, {
    noun: 'node',
    page: 'hosts',
    listPage: 'nodes',
    rowsOf: ({ nodes }) => nodes,
    addressFields: ['status.address'],
  }),
  ...searching(listTenants, { noun: 'tenant', page: 'tenants', rowsOf: ({ tenants }) => tenants }),
  ...searching(listVolumes, {
    noun: 'volume',
    page: 'volumes',
    rowsOf: ({ volumes }) => volumes,
    request: { hideInternal: true },
  }),
  ...searching(listImages, { noun: 'image', page: 'images', rowsOf: ({ images }) => images }),
  ...searching(listSshKeys, {
    noun: 'SSH key',
    page: 'ssh-keys',
    rowsOf: ({ sshKeys }) => sshKeys,
  }),
  ...searching(listNetworks, {
    noun: 'network',
    page: 'networks',
    rowsOf: ({ networks }) => networks,
  }),
  ...searching(listFloatingIps, {
    noun: 'floating IP',
    page: 'floating-ips',
    rowsOf: ({ floatingIps }) => floatingIps,
    addressFields: ['status.address'],
  }),
  ...searching(listRouters, {
    noun: 'router',
    page: 'routers',
    rowsOf: ({ routers }) => routers,
    addressFields: ['status.exitAddress', 'status.floatingAddresses.address'],
  }),
  ...searching(listLoadBalancers, {
    noun: 'load balancer',
    page: 'load-balancers',
    rowsOf: ({ loadBalancers }) => loadBalancers,
    addressFields: ['status.address'],
  }),
]

/** The results that have arrived so far, each once. An empty text lists the pages. */
export function useSearch(text: string): readonly SearchResult[] {
  const methods = useIdentity().value?.methods ?? []
  const pages = PAGES.filter(({ needs, within }) => !within && methods.includes(needs))
    .filter(({ title }) => title.toLowerCase().includes(text.trim().toLowerCase()))
    .map(({ key, name, title }) => ({
      text: title,
      hint: key ? `page · g ${key}` : 'page',
      href: routeHref(name),
    }))

  // The list of hooks is constant, so they run in the same order on every render.
  const results = [...pages, ...SOURCES.flatMap((resultsOf) => resultsOf(text))]
  return [...new Map(results.map((result) => [result.href, result])).values()]
}
