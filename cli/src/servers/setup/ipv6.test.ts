import { expect, it } from 'vitest'
import { checkIpv6Gateway, checkIpv6Range, containsGateway, ipv6UplinkSubnet } from './ipv6.ts'

it.each(['fe80::1/64', '2001:db8::1', '2001:db8::1/48', '192.0.2.1/24', '2001:db8::1%eth0/64'])(
  'refuses %s as the IPv6 gateway, which must have a form such as 2001:db8::1/64',
  (text) => expect(() => checkIpv6Gateway(text)).toThrow('such as 2001:db8::1/64'),
)

it.each(['2001:db8:100::1/48', '2001:db8:101::/40', '2001:db8::/80', '::/0', '10.0.0.0/16'])(
  'refuses %s as the routed range, which must be an aligned IPv6 prefix from /16 to /64',
  (text) => expect(() => checkIpv6Range(text)).toThrow('from /16 to /64'),
)

it('detects whether the IPv6 gateway is inside the routed range', () => {
  const range = checkIpv6Range('2001:db8:100::/48')
  expect(containsGateway(range, '2001:db8:100:ffff::1/64')).toBe(true)
  expect(containsGateway(range, '2001:db8:101::1/64')).toBe(false)
})

it('excludes the low addresses of the IPv6 uplink subnet from allocation, so that the servers can use them', () => {
  expect(ipv6UplinkSubnet(checkIpv6Gateway('2001:DB8::1/64'))).toEqual({
    cidr: '2001:db8:0:0::/64',
    gateway: '2001:DB8::1',
    excludedRanges: ['2001:db8:0:0::-2001:db8:0:0:6b65::'],
  })
})
