/** The limits of MQTT. Rule: `apply` depends on those of the first block, so changing one needs a new format level. */

export const MQTT_NAME_BYTES_MAX = 1_024
export const MQTT_LEVELS_MAX = 32
export const MQTT_SESSIONS_MAX = 1 << 17
export const MQTT_FILTERS_MAX = 1 << 17
export const MQTT_SUBSCRIPTIONS_MAX = 1 << 20
/** The shared subscriptions of a session. Below `MQTT_LARGE_SESSIONS_LEVEL`, its other subscriptions count too. */
export const MQTT_SESSION_SUBSCRIPTIONS_MAX = 256
/** The list of a session's subscriptions fits one reply between members. An item counts its filter and a fixed size. */
export const MQTT_SESSION_LIST_BYTES_MAX = 8 * 1024 * 1024
export const MQTT_LIST_ITEM_BYTES = 48
/** The unshared subscriptions of one session that a connect or the end of the session changes in one entry. */
export const MQTT_STEP_SUBSCRIPTIONS_MAX = 1_024
/** Wildcard shapes of the filters with the same first level. They bound the queues that one message enters. */
export const MQTT_SHAPES_MAX = 256
export const MQTT_FILTER_SHARES_MAX = 64
export const MQTT_SHARE_MEMBERS_MAX = 1_024
/** The most messages that a share assigns to one member at a time. */
export const MQTT_SHARE_WINDOW_MAX = 64
export const MQTT_RETAINED_MAX = 1 << 18
/** QoS 2 packet ids that await their PUBREL, in all sessions. */
export const MQTT_RECEIPTS_MAX = 1 << 20
/** Unacknowledged deliveries to a connection, and the QoS 2 receipts that a session may have without memory budget. */
export const MQTT_IN_FLIGHT_MAX = 256
/** The server's Receive Maximum. It is large because MQTT.js 5.17 never reads it, and sends a whole burst at once. */
export const MQTT_RECEIVE_MAX = 2_048
/** The unfinished deliveries of a session, including those of suspended subscriptions. */
export const MQTT_UNFINISHED_MAX = 1_024

/** The filters in one SUBSCRIBE or UNSUBSCRIBE packet. */
export const MQTT_PACKET_FILTERS_MAX = 1 << 16
export const MQTT_CLIENT_ID_BYTES_MAX = 256
export const MQTT_PROPERTIES_BYTES_MAX = 16 * 1024
export const MQTT_WILL_BYTES_MAX = 64 * 1024
export const MQTT_TOPIC_ALIASES_MAX = 32
export const MQTT_SESSION_EXPIRY_SECONDS_MAX = 30 * 24 * 3_600
