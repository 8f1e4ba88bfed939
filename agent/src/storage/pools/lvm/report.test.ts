import { describe, expect, it } from 'vitest'
import { parseReport } from './report.ts'

/** What LVM 2.03.16 prints for a group with a thin pool, a thin volume and a foreign volume. */
const REPORT = `  {
      "report": [
          {
              "vg": [
                  {"vg_name":"fast", "vg_uuid":"im6N0a-Rt7o-Estl-SvjY-JA2U-054U-GwF9u9", "vg_tags":"keelson,keelson.made=p1", "vg_size":"8585740288", "vg_free":"1073741824", "vg_extent_size":"4194304", "vg_missing_pv_count":"1"}
              ]
              ,
              "pv": [
                  {"pv_name":"/dev/sdb", "pv_missing":"", "pv_size":"4292870144", "pv_free":"1073741824"},
                  {"pv_name":"[unknown]", "pv_missing":"missing", "pv_size":"4292870144", "pv_free":"0"}
              ]
              ,
              "lv": [
                  {"lv_name":"thin", "lv_tags":"keelson,keelson.pool=p1", "lv_size":"3221225472", "lv_layout":"thin,pool", "lv_active":"active", "pool_lv":"", "origin":"", "data_percent":"1.79", "metadata_percent":"10.55", "lv_metadata_size":"16777216", "lv_when_full":"error", "lv_health_status":"", "lv_check_needed":""},
                  {"lv_name":"volume.a", "lv_tags":"", "lv_size":"1073741824", "lv_layout":"thin,sparse", "lv_active":"", "pool_lv":"thin", "origin":"snap.b", "data_percent":"", "metadata_percent":"", "lv_metadata_size":"", "lv_when_full":"", "lv_health_status":"partial", "lv_check_needed":"unknown"},
                  {"lv_name":"mine", "lv_tags":"", "lv_size":"8388608", "lv_layout":"linear", "lv_active":"active", "pool_lv":"", "origin":"", "data_percent":"", "metadata_percent":"", "lv_metadata_size":"", "lv_when_full":"", "lv_health_status":"", "lv_check_needed":"unknown"}
              ]
              ,
              "pvseg": [
                  {"pv_name":"/dev/sdb"}
              ]
              ,
              "seg": [
                  {"lv_name":"thin", "seg_pe_ranges":"thin_tdata:0-767", "zero":"zero"},
                  {"lv_name":"mine", "seg_pe_ranges":"/dev/sdb:0-0", "zero":"unknown"},
                  {"lv_name":"mine", "seg_pe_ranges":"/dev/sdb:9-9", "zero":"unknown"}
              ]
          }
      ]
  }
`

describe('the parsed LVM report of a volume group', () => {
  it('gives the capacity, the disks and the number of missing disks', () => {
    expect(parseReport(REPORT)).toMatchObject({
      name: 'fast',
      tags: ['keelson', 'keelson.made=p1'],
      sizeBytes: 8585740288,
      freeBytes: 1073741824,
      extentBytes: 4194304,
      missingDiskCount: 1,
      disks: [{ path: '/dev/sdb', sizeBytes: 4292870144, freeBytes: 1073741824 }],
    })
  })
  it('gives the attributes of each LV, leaving unknown usage undefined', () => {
    const [thin, volume, mine] = parseReport(REPORT)?.volumes ?? []
    expect(thin).toMatchObject({
      isThinPool: true,
      dataShare: 0.0179,
      metadataBytes: 16777216,
      errorsWhenFull: true,
      zeroes: true,
      problems: [],
    })
    expect(thin?.metadataShare).toBeCloseTo(0.1055)
    expect(volume).toMatchObject({
      isActive: false,
      isThinPool: false,
      poolName: 'thin',
      origin: 'snap.b',
      dataShare: undefined,
      problems: ['partial'],
    })
    expect(mine).toMatchObject({ isActive: true, ranges: ['/dev/sdb:0-0', '/dev/sdb:9-9'] })
  })
  it('is undefined if the output lists no group, and parsing throws if the output is invalid JSON', () => {
    expect(parseReport('{"report": []}')).toBeUndefined()
    expect(() => parseReport('{"report": [')).toThrow('not valid JSON')
  })
})
