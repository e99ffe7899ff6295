"""Chromium without a window, driven over a pipe by its own debugging protocol."""
from __future__ import annotations

import base64
import json
import os
import pathlib
import select
import subprocess
import time

from hfcluster import Failure, wait_for

KEYS = {"Tab": 9, "Enter": 13, "Escape": 27, "ArrowDown": 40}


class Browser:
    """One page. Elements are found as people find them: by their role and their words."""

    def __init__(self, inside: list[str], folder: pathlib.Path):
        """`inside`: what a command begins with to run where the server is."""
        log = open(folder / "browser.log", "w")  # much about services that it does not find here
        to_browser, self.write = os.pipe()
        self.read, from_browser = os.pipe()
        flags = ["--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run", "--remote-debugging-pipe",
                 f"--user-data-dir={folder}/browser", "about:blank"]
        self.process = subprocess.Popen(
            [*inside, "bash", "-c", f'exec 3<&{to_browser} 4>&{from_browser} && exec chromium "$@"', "bash", *flags],
            pass_fds=(to_browser, from_browser), stdout=log, stderr=log, env=os.environ | {"HOME": str(folder)}, start_new_session=True)
        os.close(to_browser)
        os.close(from_browser)
        self.number, self.buffer, self.session, self.problems = 0, b"", None, []
        target = self.send("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.send("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log"):
            self.send(f"{domain}.enable")

    def message(self, limit: float) -> dict:
        while b"\0" not in self.buffer:
            if not select.select([self.read], [], [], max(0, limit - time.monotonic()))[0]:
                raise Failure("the browser does not answer")
            more = os.read(self.read, 1 << 20)
            if not more:
                raise Failure("the browser has ended")
            self.buffer += more
        message, self.buffer = self.buffer.split(b"\0", 1)
        return json.loads(message)

    def send(self, method: str, **parameters) -> dict:
        self.number += 1
        order = {"id": self.number, "method": method, "params": parameters} | ({"sessionId": self.session} if self.session else {})
        os.write(self.write, json.dumps(order).encode() + b"\0")
        limit = time.monotonic() + 60
        while True:
            message = self.message(limit)
            if message.get("method") == "Runtime.exceptionThrown":
                self.problems.append(message["params"]["exceptionDetails"]["exception"]["description"])
            if message.get("method") == "Log.entryAdded" and message["params"]["entry"]["level"] == "error":
                entry = message["params"]["entry"]
                if "/shell/assets/fonts/" not in entry.get("url", ""):  # On Debian 13, Cockpit lacks a font of its own frame.
                    self.problems.append(f"{entry['text']} {entry.get('url', '')}")
            if message.get("id") == self.number:
                if "error" in message:
                    raise Failure(f"{method}: {message['error']}")
                return message["result"]

    def run(self, script: str):
        """The value of an expression in the page."""
        result = self.send("Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in result:
            raise Failure(f"{script}: {result['exceptionDetails']}")
        return result["result"].get("value")

    def size(self, width: int, height: int, dark: bool = False) -> None:
        self.send("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)
        self.send("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": "dark" if dark else "light"}])

    def open(self, url: str) -> None:
        self.send("Page.navigate", url=url)

    def text(self, selector: str = "body") -> str:
        return self.run(f"(it => it?.innerText ?? it?.textContent ?? '')(document.querySelector({json.dumps(selector)}))")

    def wait_text(self, text: str, selector: str = "body", timeout: float = 20) -> None:
        wait_for(f"{selector} says {text!r}", lambda: text in self.text(selector) or self.fail_with(selector), timeout, 0.1)

    def fail_with(self, selector: str) -> None:
        raise Failure(self.text(selector)[:2000])

    def click(self, name: str, selector: str = "button, a, summary") -> None:
        """The one that can be pressed and is called so."""
        find = f"""[...document.querySelectorAll({json.dumps(selector)})].filter(it => !it.disabled && it.ariaDisabled !== "true" && it.checkVisibility() &&
            (it.getAttribute("aria-label") || it.innerText).trim() === {json.dumps(name)})"""
        wait_for(f"'{name}' can be pressed", lambda: self.run(f"{find}.length") == 1, 20, 0.1)
        self.run(f"{find}[0].focus(), {find}[0].click()")

    def field(self, label: str) -> str:
        """Returns an expression for the form control with this label."""
        labels = "[...document.querySelectorAll('.field > label')]"
        control = f"{labels}.find(it => it.firstChild.data === {json.dumps(label)})?.control"
        wait_for(f"the form has the field {label}", lambda: self.run(f"!!{control} && !{control}.closest('[inert]')"), 20, 0.1)
        return control

    def value(self, label: str) -> str:
        return self.run(f"{self.field(label)}.value")

    def fill(self, **values: str) -> None:
        for label, text in values.items():
            self.run(f"(it => (it.closest('details')?.setAttribute('open', ''), it.focus(), it.select()))({self.field(label)})")
            self.send("Input.insertText", text=text)
            assert self.value(label) == text

    def choices(self, label: str) -> list[str]:
        return self.run(f"[...{self.field(label)}.options].map(it => it.text)")

    def choose(self, label: str, text: str) -> None:
        index = self.choices(label).index(text)
        self.run(f"(it => (it.selectedIndex = {index}, it.dispatchEvent(new Event('input'))))({self.field(label)})")

    def buttons(self, selector: str = "body") -> list[str]:
        return self.run(f"[...document.querySelectorAll({json.dumps(selector + ' button')})].map(it => it.getAttribute('aria-label') || it.innerText)")

    def wait_closed(self, timeout: float = 20) -> None:
        wait_for("the dialog is closed", lambda: not self.run("!!document.querySelector('dialog')") or self.fail_with("dialog"), timeout, 0.1)

    def confirm(self, button: str, timeout: float = 20) -> None:
        self.click(button)
        self.wait_closed(timeout)

    def press(self, key: str, shift: bool = False) -> None:
        for kind in ("keyDown", "keyUp"):
            text = {"text": "\r"} if key == "Enter" and kind == "keyDown" else {}
            self.send("Input.dispatchKeyEvent", type=kind, key=key, code=key, windowsVirtualKeyCode=KEYS[key], modifiers=8 if shift else 0, **text)

    def focused(self) -> str:
        return self.run('(it => it.getAttribute("aria-label") || it.innerText || it.localName)(document.activeElement)')

    def picture(self, file: pathlib.Path) -> None:
        """All of the page, below the edge too. With a dialog, only the window."""
        if self.run("!!document.querySelector('dialog')"):
            file.write_bytes(base64.b64decode(self.send("Page.captureScreenshot")["data"]))
            return
        height = self.run("document.documentElement.scrollHeight")
        width = self.run("innerWidth")
        clip = {"x": 0, "y": 0, "width": width, "height": max(height, 600), "scale": 1}
        file.write_bytes(base64.b64decode(self.send("Page.captureScreenshot", clip=clip, captureBeyondViewport=True)["data"]))

    def close(self) -> None:
        self.process.terminate()
        self.process.wait(timeout=20)
        os.close(self.read)
        os.close(self.write)
