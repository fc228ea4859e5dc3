// The form of a command, built from the fields that the server describes.

import { ask, upload } from "./server.js";
import { $, make } from "./ui.js";

// Calls `started()` once the server has accepted the form.
export function showForm({ name, help, fields }, title, started) {
  const isFirst = (field) => field.is_main || field.is_required;
  const fault = make("p", { className: "bad", role: "alert" });
  const run = make("button", { className: "primary" }, "Run");
  const form = make(
    "form",
    {},
    make("h2", {}, title),
    make("p", {}, help),
    ...fields.filter(isFirst).map(entry),
    make("details", { open: !fields.some(isFirst) }, make("summary", {}, "Options"), ...fields.filter((field) => !isFirst(field)).map(entry)),
    fault,
    make("div", { className: "actions" }, make("button", { type: "button", onclick: () => $("form").close() }, "Cancel"), run),
  );
  form.onsubmit = async (event) => {
    event.preventDefault();
    run.disabled = true;
    try {
      await ask(`api/commands/${name}`, { method: "POST", json: await values(fields, form) });
      $("form").close();
      started();
    } catch (error) {
      [fault.textContent, run.disabled] = [error.message, false];
    }
  };
  $("form").replaceChildren(form);
  $("form").showModal();
}

function entry({ name, title, help, kind, choices, minimum, maximum, is_required: required, is_many: multiple, default: usual }) {
  const properties = {
    file: { type: "file", accept: "image/*,video/*", multiple },
    flag: { type: "checkbox", checked: usual === true },
    number: { type: "number", step: "any", min: minimum ?? "", max: maximum ?? "", placeholder: usual ?? "" },
    text: { type: "text", placeholder: usual ?? "" },
  }[kind];
  const options = choices.map((choice) => new Option(choice, choice, choice === usual, choice === usual));
  const input = make(kind === "choice" ? "select" : "input", { name, required, ...properties }, ...options);
  return make("label", {}, title, input, make("small", {}, help));
}

async function values(fields, form) {
  const options = {};
  for (const { name, kind, is_many: isMany, default: usual } of fields) {
    const input = form.elements[name];
    if (kind === "file") {
      const ids = [];
      for (const file of input.files) ids.push(await upload("api/pictures", file));
      if (ids.length) options[name] = isMany ? ids : ids[0];
    } else if (kind === "flag") {
      if (input.checked !== (usual === true)) options[name] = input.checked;
    } else if (input.value !== "" && input.value !== usual) options[name] = kind === "number" ? Number(input.value) : input.value;
  }
  return options;
}
