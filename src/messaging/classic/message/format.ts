/** The constants that both message conversions share. Source: RocketMQ's `MessageSysFlag` and `MessageDecoder`. Pure. */

/** Properties are `name 0x01 value 0x02`, repeated. */
export const NAME_END = 1
export const VALUE_END = 2

/** A record gives the length of its properties as an i16. */
export const RECORD_PROPERTIES_BYTES_MAX = 32_767
/** What a producer can send. The rest is kept for the properties that the broker adds on delivery. */
export const SENT_PROPERTIES_BYTES_MAX = RECORD_PROPERTIES_BYTES_MAX - 1024

export const SYS_FLAG_COMPRESSED = 0x1
export const SYS_FLAG_MULTI_TAGS = 0x2
export const SYS_FLAG_COMMIT = 0x8
export const SYS_FLAG_BORN_IPV6 = 0x10
export const SYS_FLAG_STORE_IPV6 = 0x20
export const SYS_FLAG_COMPRESSOR = 0x700

/** The value of `MSG_REGION`. Apache's default, which clients write into their traces. */
export const REGION = 'DefaultRegion'
