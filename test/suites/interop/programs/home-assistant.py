"""Runs the core of Home Assistant with only its MQTT integration, and prints how many plugs work."""
import asyncio
import os
import sys

from homeassistant import auth, bootstrap, config_entries, core, loader, setup

PLUGS = int(sys.argv[1])


def require_loopback(event, args):
    if event in ("socket.connect", "socket.sendto") and args[1][0] != "127.0.0.1":
        print(f"Home Assistant tried to reach {args[1]}", flush=True)
        os._exit(1)


async def count(hass, state):
    """Waits until every plug has an entity in the state, and returns how many have."""
    for _ in range(150):
        found = sum(entity.state == state for entity in hass.states.async_all())
        if found == PLUGS:
            break
        await asyncio.sleep(0.2)
    return found


async def switch_all(hass, stage, before, after):
    sensors, switches = await asyncio.gather(count(hass, "42"), count(hass, before))
    await hass.services.async_call("switch", f"turn_{after}", {"entity_id": "all"})
    print(f"{stage}: {sensors} sensors, {switches} switches, {await count(hass, after)} switched", flush=True)


async def main():
    hass = core.HomeAssistant(os.getcwd())
    loader.async_setup(hass)
    hass.config.skip_pip = True
    hass.config_entries = config_entries.ConfigEntries(hass, {})
    await bootstrap.async_load_base_functionality(hass)
    hass.auth = await auth.auth_manager_from_config(hass, [], [])
    # MQTT needs the web server only for its forms, and the web server would probe the host's networks.
    for name in ("http", "file_upload"):
        hass.config.components.add(name)
    for name in ("homeassistant", "mqtt"):
        assert await setup.async_setup_component(hass, name, {}), name
    await hass.async_start()
    await switch_all(hass, "started", "off", "on")
    await hass.config_entries.async_reload("mqtt")
    await switch_all(hass, "reloaded", "on", "off")
    await hass.async_stop()


sys.addaudithook(require_loopback)
asyncio.run(main())
