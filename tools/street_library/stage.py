"""Blender's scene: what stands in it, its light and camera, and the path tracer."""

import math
from dataclasses import dataclass
from pathlib import Path

import bpy
import numpy as np
import OpenEXR
from mathutils import Matrix

from street_library import shaders
from street_library.assets import Entry
from street_library.mesh import Material, Mesh, planar_coordinates

CAMERA_HEIGHT_M = 1.3


@dataclass(frozen=True)
class View:
    """A level pinhole camera. `center_px` is where its axis meets the image, from the upper left corner."""

    width: int
    height: int
    focal_px: float
    center_px: tuple[float, float]
    x_m: float = 0.0
    y_m: float = 0.0


class Stage:
    """An empty scene under an environment of linear colors [H,W,3], in the equirectangular projection. One exists at a time."""

    def __init__(self, environment: np.ndarray, scratch: Path) -> None:
        for kind in ("objects", "meshes", "materials", "images", "worlds", "cameras"):
            bpy.data.batch_remove(list(getattr(bpy.data, kind)))
        self._scene = bpy.context.scene
        self._file = scratch / "passes.exr"
        self._images: dict[int, bpy.types.Image] = {}
        self._materials: dict[Material, bpy.types.Material] = {}
        self._configure()
        self._light(environment)
        self._scene.camera = self.place(bpy.data.cameras.new("camera"))

    def _configure(self) -> None:
        render, cycles = self._scene.render, self._scene.cycles
        render.engine = "CYCLES"
        render.use_persistent_data = False
        render.resolution_percentage = 100
        render.image_settings.file_format = "OPEN_EXR_MULTILAYER"
        render.image_settings.exr_codec = "NONE"
        render.filepath = str(self._file)
        render.use_compositing = False
        cycles.use_adaptive_sampling = False
        cycles.use_light_tree = False
        cycles.max_bounces = 4
        cycles.diffuse_bounces = 1
        cycles.glossy_bounces = 2
        cycles.caustics_reflective = False
        cycles.sample_clamp_indirect = 4
        cycles.filter_width = 1.4
        cycles.denoising_quality = "BALANCED"
        layer = self._scene.view_layers[0]
        layer.use_pass_z = True
        layer.use_pass_material_index = True
        layer.use_pass_normal = True
        if not layer.aovs:
            glow = layer.aovs.add()
            glow.name, glow.type = "glow", "VALUE"

    def _light(self, environment: np.ndarray) -> None:
        world = self._scene.world = bpy.data.worlds.new("world")
        world.cycles.sampling_method = "NONE"  # so even a light is found best by chance
        graph = shaders.Graph(world)
        radiance = graph.node("TexEnvironment", image=shaders.image(environment))
        graph.finish(graph.node("Background", {"Color": radiance}), "World")

    def place(self, data: bpy.types.ID, at: tuple[float, ...] = (0, 0, 0), turn: float = 0, scale: float = 1) -> bpy.types.Object:
        """Show data at a place, turned counterclockwise by degrees. The same data may be placed many times."""
        thing = bpy.data.objects.new("thing", data)
        thing.location = at
        thing.rotation_euler.z = math.radians(turn)
        thing.scale = (scale, scale, scale)
        self._scene.collection.objects.link(thing)
        return thing

    def convert(self, mesh: Mesh) -> bpy.types.Mesh:
        """Blender's form of a mesh."""
        materials = list(dict.fromkeys(part.material for part in mesh.parts))
        counts = [len(part.corners) for part in mesh.parts]
        slots = np.repeat([materials.index(part.material) for part in mesh.parts], counts).astype(np.int32)
        corners = np.concatenate([part.corners for part in mesh.parts])
        colors = np.ones((len(corners), 4), np.float32)
        colors[:, :3] = np.concatenate([part.colors for part in mesh.parts])

        places_m = planar_coordinates(corners)
        on_stains = places_m / np.array([material.stains_m for material in materials])[slots, None]
        on_texture = places_m / np.array([material.tile_m for material in materials])[slots, None]
        for part, end in zip(mesh.parts, np.cumsum(counts), strict=True):
            if part.coordinates is not None:
                on_texture[end - len(part.corners) : end] = part.coordinates

        data = bpy.data.meshes.new("mesh")
        indices = np.arange(4 * len(corners), dtype=np.int32)
        data.vertices.add(len(indices))
        data.loops.add(len(indices))
        data.polygons.add(len(corners))
        data.attributes["position"].data.foreach_set("vector", corners.ravel())
        data.attributes[".corner_vert"].data.foreach_set("value", indices)
        data.polygons.foreach_set("loop_start", indices[::4].copy())
        data.attributes.new("material_index", "INT", "FACE").data.foreach_set("value", slots)
        data.attributes.new("face_color", "FLOAT_COLOR", "FACE").data.foreach_set("color", colors.ravel())
        for name, coordinates in (("texture", on_texture), ("stains", on_stains)):
            data.uv_layers.new(name=name).uv.foreach_set("vector", coordinates.astype(np.float32).ravel())
        for material in materials:
            if material not in self._materials:
                self._materials[material] = shaders.surface(material, self._images)
            data.materials.append(self._materials[material])
        data.shade_flat()
        data.update()
        return data

    def load(self, entry: Entry, size_m: tuple[float, ...] | None = None) -> bpy.types.Mesh:
        """A model that stands on the origin, in the size of its catalog unless another is given."""
        bpy.ops.wm.obj_import(filepath=str(entry.model), use_split_objects=False)
        thing = bpy.context.selected_objects[0]
        data = thing.data
        bpy.data.objects.remove(thing)
        data.transform(Matrix.Rotation(math.pi / 2, 4, "X"))  # its y points up
        points = points_of(data)
        low, high = points.min(axis=0), points.max(axis=0)
        foot = [*(low + high)[:2] / 2, low[2]]
        move_points(data, (points - foot) * (size_m or entry.size_m) / (high - low))
        return data

    def render(self, view: View, num_samples: int, trusts_guides: bool) -> dict[str, np.ndarray]:
        """Return the passes of a view without its sky.

        They are premultiplied linear "color" [H,W,4], "normal" [H,W,3], and "label", "depth" in meters and "glow" at night [H,W].
        With `trusts_guides`, the denoiser keeps every detail of albedo and normals: right for leaves, but speckled on dark paint.
        """
        self._scene.cycles.denoising_prefilter = "NONE" if trusts_guides else "FAST"
        camera = self._scene.camera
        camera.location = (view.x_m, view.y_m, CAMERA_HEIGHT_M)
        camera.rotation_euler = (math.pi / 2, 0, 0)
        camera.data.sensor_fit = "HORIZONTAL"
        camera.data.lens = camera.data.sensor_width * view.focal_px / view.width
        camera.data.shift_x = (view.width / 2 - view.center_px[0]) / view.width
        camera.data.shift_y = (view.center_px[1] - view.height / 2) / view.width
        camera.data.clip_end = 3000
        self._scene.render.film_transparent = True
        return self._trace(view.width, view.height, num_samples)

    def panorama(self, width: int, num_samples: int) -> np.ndarray:
        """All that is seen from the origin, as the environment of another stage."""
        camera = self._scene.camera
        camera.location = (0, 0, CAMERA_HEIGHT_M)
        camera.rotation_euler = (math.pi / 2, 0, -math.pi / 2)
        camera.data.type = "PANO"
        camera.data.panorama_type = "EQUIRECTANGULAR"
        self._scene.render.film_transparent = False
        return self._trace(width, width // 2, num_samples)["color"][..., :3]

    def _trace(self, width: int, height: int, num_samples: int) -> dict[str, np.ndarray]:
        self._scene.render.resolution_x = width
        self._scene.render.resolution_y = height
        self._scene.cycles.samples = num_samples
        bpy.ops.render.render(write_still=True)
        with OpenEXR.File(str(self._file), separate_channels=True) as file:
            channels = {name.split(".", 1)[1]: channel.pixels for name, channel in file.channels().items()}
        return {
            "color": np.dstack([channels[f"Combined.{name}"] for name in "RGBA"]).astype(np.float16),
            "normal": np.dstack([channels[f"Normal.{axis}"] for axis in "XYZ"]).astype(np.float16),
            "glow": channels["glow.X"].astype(np.float16),
            "label": channels["IndexMA.X"].astype(np.uint8),
            "depth": channels["Depth.Z"].clip(max=1e4).astype(np.float16),
        }


def points_of(data: bpy.types.Mesh) -> np.ndarray:
    """The vertices of a mesh, [N,3]."""
    points = np.empty((len(data.vertices), 3), np.float32)
    data.vertices.foreach_get("co", points.ravel())
    return points


def move_points(data: bpy.types.Mesh, points: np.ndarray) -> None:
    """Give the vertices of a mesh new places [N,3]."""
    data.vertices.foreach_set("co", points.astype(np.float32).ravel())
    data.update()


def edges_of(data: bpy.types.Mesh) -> np.ndarray:
    """The pairs of vertices that a mesh connects, [N,2]."""
    edges = np.empty((len(data.edges), 2), np.int32)
    data.edges.foreach_get("vertices", edges.ravel())
    return edges
