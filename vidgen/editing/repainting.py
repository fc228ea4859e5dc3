"""A model as the generator of a renderer."""

import numpy as np

from vidgen.errors import InputError
from vidgen.inference.model import Model
from vidgen.inference.session import UNEDITED
from vidgen.media.imaging.areas import values_of
from vidgen.media.label_names import nearest_classes
from vidgen.media.labels import LabelTable
from vidgen.models.scene.edits import Maps
from vidgen.models.scene.store import Scene
from vidgen.models.scene.texturing import Texturer


class Repainter:
    """Draws the maps of a scene, whose classes are mapped to the model's by name. Consecutive frames are one video."""

    def __init__(self, model: Model, scene: Scene, table: LabelTable, seed: int) -> None:
        assert model.table is not None
        self._model, self._scene, self._names, self._next = model, scene, table.names, 0
        own, self._unknown = model.table, model.table.num_classes
        pairs = nearest_classes(table.names, own.names)
        self._classes = np.array([pairs.get(label, self._unknown) for label in range(table.num_classes + 1)], np.uint16)
        numbered = LabelTable(own.names, own.colors, tuple(range(own.num_classes)), (self._unknown,))
        # With real frames, the renderer knows the edit, and the session need not infer it.
        self._texturer = Texturer.of(model.footage, scene.size, own) if scene.has_frames else None
        self._session = model.session(scene.size, seed=seed, table=numbered, use_footage=self._texturer is None)

    def __call__(self, index: int, maps: Maps, needed: np.ndarray) -> np.ndarray:
        """See `vidgen.editing.renderer.Generator`.

        Raises:
            InputError: the model has none of the classes that are needed.
        """
        if index != self._next:
            self._session.reset()
            self._texturer = self._texturer and self._texturer.restarted()
        self._next, labels = index + 1, self._classes[maps.labels]
        if (labels[needed] == self._unknown).all() and (label := values_of(maps.labels[needed])[-1]) >= 0:
            raise InputError(f"{self._model.path}: cannot draw {self._names[label]}, since it has no such class")
        further = {UNEDITED: self._classes[self._scene.maps(index).labels]}
        if maps.instances is not None and any(item.name == "instances" for item in self._model.inputs):
            further["instances"] = maps.instances.astype(np.uint16)
        frame = self._session.step(labels, **further)
        if self._texturer is not None:
            frame, self._texturer = self._texturer.synthesize(frame, labels, needed)
        return frame
