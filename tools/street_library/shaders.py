"""Node graphs of Blender's materials."""

from typing import Any

import bpy
import numpy as np

from street_library.mesh import Color, Material

Socket = bpy.types.NodeSocket

_DUST = (0.075, 0.068, 0.058)
_DUST_HEIGHT_M = 0.65
_GLOW_GAMMA = 0.25
"""A lamp brightens the depth of a room more than its curtains."""


class Graph:
    """The emptied nodes of a material or a world."""

    def __init__(self, owner: bpy.types.Material | bpy.types.World) -> None:
        owner.use_nodes = True
        self._tree = owner.node_tree
        self._tree.nodes.clear()

    def node(self, kind: str, inputs: dict[str | int, Any] | None = None, output: str | int = 0, **properties: Any) -> Socket:
        """Add a node whose inputs are values or sockets, and return one of its outputs."""
        node = self._tree.nodes.new(f"ShaderNode{kind}")
        for name, value in properties.items():
            setattr(node, name, value)
        for name, value in (inputs or {}).items():
            if isinstance(value, Socket):
                self._tree.links.new(value, node.inputs[name])
            else:
                node.inputs[name].default_value = (*value, 1) if node.inputs[name].type == "RGBA" else value
        return node.outputs[output]

    def finish(self, shader: Socket, kind: str = "Material") -> None:
        """Make a shader the result."""
        self._tree.links.new(shader, self._tree.nodes.new(f"ShaderNodeOutput{kind}").inputs[0])

    def add_pass(self, name: str, value: Socket) -> None:
        """Write a value into a pass of the rendering."""
        node = self._tree.nodes.new("ShaderNodeOutputAOV")
        node.aov_name = name
        self._tree.links.new(value, node.inputs["Value"])

    def product(self, first: Socket | Color, second: Socket | Color) -> Socket:
        """The product of two colors."""
        return self.node("MixRGB", {0: 1, 1: first, 2: second}, blend_type="MULTIPLY")

    def mirrored(self, shader: Socket, gloss: float, roughness: float) -> Socket:
        """A shader under a clear layer that reflects gloss + (1 - gloss) (1 - cos angle)^5, by Schlick's approximation."""
        grazing = self.node("Math", {0: self.node("LayerWeight", output="Facing"), 1: 5}, operation="POWER")
        share = self.node("Math", {0: grazing, 1: (1 - gloss) * (1 - roughness) ** 2, 2: gloss}, operation="MULTIPLY_ADD")
        mirror = self.node("BsdfAnisotropic", {"Color": (1, 1, 1), "Roughness": roughness})
        return self.node("MixShader", {0: share, 1: shader, 2: mirror})


def image(colors: np.ndarray) -> bpy.types.Image:
    """Linear colors [H,W,3], from the top row down, as an image of Blender."""
    height, width = colors.shape[:2]
    pixels = np.ones((height, width, 4), np.float32)
    pixels[..., :3] = colors[::-1]
    result = bpy.data.images.new("texture", width, height, float_buffer=True)
    result.pixels.foreach_set(pixels.ravel())
    return result


def surface(material: Material, images: dict[int, bpy.types.Image]) -> bpy.types.Material:
    """Blender's material for faces of a `Mesh`. `images` holds the textures that were converted before, by their id."""
    result = bpy.data.materials.new("surface")
    result.pass_index = material.label
    result.cycles.emission_sampling = "NONE"
    graph = Graph(result)
    color = graph.node("Attribute", attribute_name="face_color")
    for layer, colors in (("texture", material.texture), ("stains", material.stains)):
        if colors is not None:
            if id(colors) not in images:
                images[id(colors)] = image(colors)
            coordinates = graph.node("UVMap", uv_map=layer)
            color = graph.product(color, graph.node("TexImage", {0: coordinates}, image=images[id(colors)]))
    if material.lit_share:
        lot = graph.node("NewGeometry", output="Random Per Island")  # each face is an island
        brightness = graph.node("MapRange", {0: lot, "From Min": material.lit_share, "From Max": material.lit_share / 3})
        graph.add_pass("glow", graph.product(graph.node("Gamma", {0: color, 1: _GLOW_GAMMA}), brightness))
    if material.glow:
        shader = graph.node("Emission", {"Color": color, "Strength": material.glow})
    else:
        shader = graph.node("BsdfDiffuse", {"Color": color})
    if material.translucency:
        shader = graph.node("MixShader", {0: material.translucency, 1: shader, 2: graph.node("BsdfTranslucent", {"Color": color})})
    if material.gloss:
        shader = graph.mirrored(shader, material.gloss, material.roughness)
    graph.finish(shader)
    return result


def texture_of(material: bpy.types.Material) -> bpy.types.Image | None:
    """The texture of an imported material."""
    return next((node.image for node in material.node_tree.nodes if node.type == "TEX_IMAGE"), None)


def color_of(material: bpy.types.Material) -> tuple[float, ...]:
    """The plain color of an imported material."""
    return tuple(material.node_tree.nodes["Principled BSDF"].inputs["Base Color"].default_value)[:3]
