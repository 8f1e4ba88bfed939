/** Shows the routed ranges and BGP speakers of an external network. */
import type { Network } from '@keelson/shared/model'
import type { JSX } from 'preact'
import { Section, Table } from '../../components/index.ts'
import { AddressUsage } from './address-usage.tsx'

export function Routing({ of: { spec, status } }: { readonly of: Network }): JSX.Element {
  const { bgpSpeakers = [], routedRanges = [] } = status
  const peers = spec.bgp?.peers.map(({ address, asn }) => `${address} (AS ${asn})`).join(', ')

  return (
    <>
      <Section title="Routed ranges">
        <Table
          caption="Routed ranges"
          columns={[
            ['Range', ({ cidr }) => cidr, 'name'],
            ['Unit', ({ cidr }) => (cidr.includes(':') ? '/64 prefixes' : 'addresses')],
            ['Allocated', (usage) => <AddressUsage of={usage} />],
          ]}
          rows={routedRanges}
        />
      </Section>
      {bgpSpeakers.length > 0 && (
        <Section title="BGP speakers" note={`AS ${spec.bgp?.asn} to ${peers}`}>
          <Table
            caption="BGP speakers"
            columns={[
              ['Node', ({ node }) => node, 'name'],
              ['Address', ({ addresses = [] }) => addresses.join(', ')],
              ['Announcing', ({ announcing }) => (announcing ? 'yes' : 'no')],
              ['Sessions', ({ message }) => message || 'established'],
            ]}
            rows={bgpSpeakers}
          />
        </Section>
      )}
    </>
  )
}
