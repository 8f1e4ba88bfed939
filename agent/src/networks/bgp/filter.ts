/** The nftables rules of a BGP speaker. */
import { SPEAKER_LINK_PREFIX } from '@keelson/shared/node-items'

const BFD_PORT = 3_784
/** The first of the ports that RFC 5881 allows as a source. All of them have these two bits. */
const FIRST_BFD_SOURCE_PORT = 0xc0_00

/** The chains of the table. */
export function renderFilter(): string {
  const links = `iifname "${SPEAKER_LINK_PREFIX}*"`

  // An external network is often public, so its hosts must reach none of the node's services.
  const input = `chain input {
    type filter hook input priority filter
    ${links} ct state established,related accept
    ${links} udp dport ${BFD_PORT} accept
    ${links} icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept
    ${links} drop
  }
  chain forward {
    type filter hook forward priority filter
    ${links} ct state established,related accept
    ${links} drop
  }`

  // BIRD takes any ephemeral port, and some routers drop BFD from the lower ones.
  const output = `chain output {
    type filter hook output priority raw
    udp dport ${BFD_PORT} udp sport set udp sport | ${FIRST_BFD_SOURCE_PORT}
  }`

  return `${input}\n${output}`
}
